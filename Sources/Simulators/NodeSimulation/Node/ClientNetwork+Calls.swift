import Broker
import NIOCore
import SimulatorCore

extension ClientNetwork {
  /// See ``ClientWorld/call(_:_:completion:)``.
  func call<Answer>(
    _ server: Server?, at host: Int, _ request: @escaping (Broker, Caller, @escaping (Answer) -> Void) -> Void,
    completion: @escaping (Answer?) -> Void
  ) {
    var pending = Optional(completion)
    let finish = { [unowned self] (answer: Answer?) in
      if let completion = pending.take() { scheduler.schedule(at: arrival(at: host)) { completion(answer) } }
    }
    guard let server else { return finish(nil) }
    server.process.onDeath.append { finish(nil) }
    server.process.loop.runOnLoop(at: arrival(at: host)) {
      guard !server.isStopping else { return finish(nil) }
      request(server.broker, Caller(identity: server.principal(nil)?.identity, address: nil)) {
        // The machine may have stopped within the write that led to this answer.
        if !server.process.disk.isStopped { finish($0) }
      }
    }
  }
}
