import NIOCore
import NIOPosix
import Synchronization
import Telemetry

/// Carries scrapes to the service that knows topics and groups, which starts later than the ops port and stops earlier.
///
/// Scrapes that wait together share one answer. None waits for long: the other metrics matter most when the disk or the event
/// loop is stuck.
final class UsageScrapes: Sendable {
  /// Well within the 10 s that Prometheus waits by default.
  static let defaultTimeout = TimeAmount.seconds(3)

  private struct State {
    var isServed = false
    /// Gets nil when the time is over, and stays until the service takes it, so that later scrapes do not wait again.
    var next: EventLoopPromise<[SeriesFamily]?>?
  }

  private let timeout: TimeAmount
  private let state = Mutex(State())
  private let requests = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

  init(timeout: TimeAmount = defaultTimeout) { self.timeout = timeout }

  /// Empty while nothing serves them.
  func series() async -> [SeriesFamily] {
    guard let answer = request() else { return [] }
    let series = try? await answer.get()
    var timedOut = SeriesFamily(gauge: "proglog_metrics_timed_out")
    timedOut.add(series == nil ? 1 : 0)
    return (series ?? []) + [timedOut]
  }

  /// Answers scrapes, one at a time, until the task is cancelled. Call it once.
  func serve(_ answer: () async -> [SeriesFamily]) async {
    state.withLock { $0.isServed = true }
    for await _ in requests.stream {
      if let promise = state.withLock({ $0.next.take() }) { promise.succeed(await answer()) }
    }
    state.withLock { exchange(&$0, with: State()) }.next?.succeed([])
  }

  private func request() -> EventLoopFuture<[SeriesFamily]?>? {
    state.withLock { state in
      if state.isServed, state.next == nil {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let promise = loop.makePromise(of: [SeriesFamily]?.self)
        let timer = loop.scheduleTask(in: timeout) { promise.succeed(nil) }
        promise.futureResult.whenComplete { _ in timer.cancel() }
        state.next = promise
        requests.continuation.yield()
      }
      return state.next?.futureResult
    }
  }
}
