import Broker
import RPCServer

extension Queues {
  /// Goes on with the group when this node leads and the caller has the right to it, unless the call has ended meanwhile.
  func open(_ name: String, right: Right = .useGroup, for call: RPCCall, _ next: @escaping (QueueHandle) -> Void) {
    open(name, right: right, for: call.caller) { call.proceed(with: $0, next) }
  }
}

extension RPCCall {
  /// Ends the call with a failure, and goes on after a success. It does nothing if the client has given up.
  func proceed<Value>(with result: Result<Value, BrokerError>, _ next: (Value) -> Void) {
    guard !isEnded else { return }
    switch result {
    case .success(let value): next(value)
    case .failure(let error): finish(RPCStatus(error))
    }
  }
}
