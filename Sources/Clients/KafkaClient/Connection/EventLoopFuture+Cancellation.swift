import NIOCore

extension EventLoopFuture where Value: Sendable {
  /// As `get`, but a cancelled task stops waiting. The work goes on, so the caller has to end it.
  func getUnlessCancelled() async throws -> Value {
    // The first to complete a promise wins.
    let promise = eventLoop.makePromise(of: Value.self)
    cascade(to: promise)
    return try await withTaskCancellationHandler {
      try await promise.futureResult.get()
    } onCancel: {
      promise.fail(CancellationError())
    }
  }
}
