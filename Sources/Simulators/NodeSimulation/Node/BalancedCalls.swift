import Authorization
import Broker
import Forwarding
import NIOCore
import PlantedFaults

/// Stands in for the gRPC and HTTP code around forwarding. A request and its answer stay here, and only their number travels.
final class BalancedCalls {
  private var requests: [(Broker, Caller, _ done: @escaping () -> Void) -> Void] = []

  /// Makes a call at any member, on its event loop.
  ///
  /// - Parameter completion: gets nil if the outcome is unknown.
  func call<Answer>(
    at server: Server, as caller: Caller, _ request: @escaping (Broker, Caller, @escaping (Answer) -> Void) -> Void,
    completion: @escaping (Answer?) -> Void
  ) {
    guard !server.broker.takesWrites else { return request(server.broker, caller) { completion($0) } }
    var answer: Answer?
    let call = ForwardedCall(.grpc, target: "\(requests.count)", caller: caller, body: ByteBuffer())
    requests.append { broker, caller, done in
      request(broker, caller) {
        answer = $0
        done()
      }
    }
    let outgoing = server.callForwarder.value.forward(call) { event in
      guard case .ended(let outcome) = event, !server.process.isDead else { return }
      switch outcome {
      case .answered:
        server.process.cover("a forwarded call is answered")
        completion(answer)
      case .unknown:
        server.process.cover("a forwarded call has an unknown outcome")
        completion(nil)
      case .notForwarded:
        server.process.cover("a call that has waited is served where it arrived")
        request(server.broker, caller) { completion($0) }
      }
    }
    precondition(outgoing != nil, "a few small calls have filled the budget of forwarding")
  }

  func serve(_ incoming: IncomingCall, with broker: Broker) {
    guard let number = Int(incoming.request.target) else {
      preconditionFailure("a call's target has changed on its way")
    }
    var caller = incoming.request.caller
    if PlantedNodeFault.forwardedWithMembersRights.isPlanted, caller.identity != nil {
      caller.identity = Identity(subject: Subject("member"), profile: .node)
    }
    requests[number](broker, caller) { incoming.answer(ForwardedAnswer(code: 0)) }
  }
}
