import NIOCore
import ReplicatedState
import Testing

@testable import KafkaServer

@Suite struct MissingTopicReportsTests {
  @Test("each topic is logged once, and made-up names get a bounded number of lines in each period")
  func bounded() throws {
    var reports = MissingTopicReports()
    let start = NIODeadline.uptimeNanoseconds(1)
    let orders = try TopicName("orders")
    let admitted = [start, start, start + .hours(100)].map { reports.admit(orders, at: $0) }
    #expect(admitted == [true, false, false])
    let later = start + .hours(100)
    let madeUp = try (0..<10_000).map { reports.admit(try TopicName("t\($0)"), at: later) }
    #expect(madeUp.count { $0 } == MissingTopicReports.maximumTopics - 1)
    let audits = try TopicName("audits")
    let reopened = [.seconds(1), MissingTopicReports.period].map { reports.admit(audits, at: later + $0) }
    #expect(reopened == [false, true])
  }
}
