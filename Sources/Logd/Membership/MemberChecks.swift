/// Requests to look at the members again. Those that are waiting count as one.
final class MemberChecks: Sendable {
  let requests: AsyncStream<Void>
  private let continuation: AsyncStream<Void>.Continuation

  init() { (requests, continuation) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1)) }

  func request() { continuation.yield() }

  /// Ends with its task.
  func request(every interval: Duration) async throws {
    while true {
      request()
      try await Task.sleep(for: interval)
    }
  }
}
