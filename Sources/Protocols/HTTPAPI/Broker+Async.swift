import Broker
import NIOCore
import ReplicaInterface

/// The broker for handlers that run as tasks.
extension Broker {
  /// Runs a call of the broker on its event loop, and waits for its completion.
  func perform<Value: Sendable>(
    _ call: @escaping @Sendable (@escaping (Result<Value, BrokerError>) -> Void) -> Void
  ) async throws -> Value {
    let promise = environment.eventLoop.makePromise(of: Value.self)
    environment.eventLoop.execute { call { promise.completeWith($0.mapError { $0 }) } }
    return try await promise.futureResult.get()
  }

  /// Appends within the limits: the answer waits as long as they require.
  ///
  /// - Parameter bytes: of the records' keys, values and headers.
  func append<Appended: Sendable>(
    bytes: Int, to topic: String, for caller: Caller,
    _ append: @escaping @Sendable (@escaping (Result<Appended, BrokerError>) -> Void) -> Void
  ) async throws -> Appended {
    let wait = try appender.charge(bytes: bytes, on: topic, to: caller)
    let appended = try await perform(append)
    // The records are stored: if the task is cancelled, the answer is still the right one.
    try? await pause(for: wait)
    return appended
  }

  func pause(for wait: TimeAmount) async throws {
    if wait > .zero { try await environment.sleep(until: environment.now + wait) }
  }
}
