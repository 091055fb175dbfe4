import NIOCore
import Testing

@testable import KafkaServer

@Suite struct MetadataDelayTests {
  @Test func `Metadata is delayed for five seconds after each change of term, and at no other time`() {
    let steps: [(second: Int64, term: Int32, isDelayed: Bool)] = [
      (1, 7, false), (2, 7, false), (3, 8, true), (7, 8, true), (8, 8, false), (9, 9, true), (12, 10, true),
      (16, 10, true), (17, 10, false),
    ]
    var delay = MetadataDelay()
    for (second, term, isDelayed) in steps {
      let now = NIODeadline.uptimeNanoseconds(0) + .seconds(second)
      delay.observe(term: term, at: now)
      #expect(delay.applies(at: now) == isDelayed, "at \(second) s")
    }
  }
}
