import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@testable import Basics

struct LoopTimerTests {
  private let loop = EmbeddedEventLoop()

  @Test func `Timers fire in the order of their deadlines, and cancelled ones never`() {
    let queue = TimerQueue(loop)
    var fired: [Int64] = []
    let timers = ([5, 1, 4, 2, 3] as [Int64]).map { second in
      queue.start(at: loop.now + .seconds(second)) { fired.append(second) }
    }
    timers[1].cancel()
    timers[2].cancel()
    loop.advanceTime(by: .seconds(2))
    #expect(fired == [2])
    timers[3].cancel()
    loop.advanceTime(by: .seconds(3))
    #expect(fired == [2, 3, 5])
    #expect(queue.entryCount == 0)
  }

  @Test func `An action can cancel a timer that is due with it, and start another`() {
    let queue = TimerQueue(loop)
    let due = loop.now + .seconds(1)
    var fired: [String] = []
    var second: LoopTimer?
    _ = queue.start(at: due) {
      second?.cancel()
      _ = queue.start(at: due) { fired.append("third") }
    }
    second = queue.start(at: due) { fired.append("second") }
    loop.advanceTime(by: .seconds(1))
    #expect(fired == ["third"])
  }

  @Test func `Cancelled timers do not pile up behind a running one`() {
    let queue = TimerQueue(loop)
    let running = queue.start(at: loop.now + .seconds(1)) {}
    for _ in 0..<1_000 { queue.start(at: loop.now + .hours(1)) {}.cancel() }
    #expect(queue.entryCount <= 2)
    running.cancel()
    #expect(queue.entryCount == 0)
  }

  @Test func `A timer of an embedded loop fires although nobody keeps it`() {
    var fired = 0
    _ = loop.startTimer(in: .seconds(1)) { fired += 1 }
    loop.startTimer(in: .seconds(1)) { fired += 10 }.cancel()
    loop.advanceTime(by: .seconds(1))
    #expect(fired == 1)
  }

  @Test func `The timers of a real loop share one queue`() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    #expect(try await loop.submit { TimerQueue.of(loop) === TimerQueue.of(loop) }.get())
    let fired = loop.makePromise(of: Void.self)
    loop.execute { _ = loop.startTimer(in: .milliseconds(1)) { fired.succeed() } }
    try await fired.futureResult.get()
  }
}
