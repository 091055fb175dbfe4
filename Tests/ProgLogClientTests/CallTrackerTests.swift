import Testing

@testable import ProgLogClient

@Suite struct CallTrackerTests {
  @Test func `A call that was given up is never sent, although its connection comes a moment later`() {
    let tracker = CallTracker()
    #expect(tracker.giveUp())
    #expect(!tracker.open(on: "a") && !tracker.wasOpened)
  }

  @Test func `A call that has its stream is not given up`() {
    let tracker = CallTracker()
    #expect(tracker.open(on: "a"))
    #expect(!tracker.giveUp() && tracker.wasOpened)
  }
}
