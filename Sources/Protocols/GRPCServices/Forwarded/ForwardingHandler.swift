package import Broker
package import Forwarding
package import NIOCore
package import RPCServer
import Telemetry

extension RPCMethod {
  /// The Swift client has this name while it can reach the leader itself. Programs that use it also count on its refusals.
  private static let routingClient = "proglog-swift"

  /// Returns the same method for any member: one that cannot serve a call passes it on to the leader.
  package func forwarded(by forwarder: NIOLoopBound<Forwarder>, _ broker: Broker) -> RPCMethod {
    guard LeaderMethods.paths.contains(path) else { return self }
    return RPCMethod(path, kind) { [self] call in
      guard !broker.takesWrites, call.metadata.first(ForwardingHeader.mode)?.lowercased() != ForwardingHeader.refuse,
        !call.metadata.values("user-agent").contains(Self.routingClient)
      else { return makeHandler(call) }
      return ForwardingHandler(call, local: self, forwarder.value)
    }
  }
}

/// Handles a call on a member that takes no writes.
private final class ForwardingHandler: RPCCallHandler {
  private static let overload = RPCStatus(
    .resourceExhausted, OutgoingCall.overloadText, details: [RPCStatus.errorInfo("OVERLOADED")])
  private static let unknownOutcome = RPCStatus(
    .unavailable, OutgoingCall.unknownOutcomeText, details: [RPCStatus.errorInfo("LEADERSHIP_LOST")])

  private let call: RPCCall
  private let method: RPCMethod
  private let forwarder: Forwarder
  private var outgoing: OutgoingCall?
  /// This node's own handler, if the call was not forwarded after all.
  private var local: (any RPCCallHandler)?
  /// The message of a unary call.
  private var body: ByteBuffer?
  /// A stream has dropped a message. It ends once the leader has answered those before it.
  private var isOverloaded = false
  private var isDraining = false
  private var hasMessages = false

  init(_ call: RPCCall, local method: RPCMethod, _ forwarder: Forwarder) {
    self.call = call
    self.method = method
    self.forwarder = forwarder
    guard isStream else { return }
    call.sendHeaders { [weak self] in self?.hasMessages == false && self?.outgoing?.isWritable == true }
    call.pauseReading()
    forward()
  }

  private var isStream: Bool { method.kind == .bidiStream }

  private func forward() {
    var request = ForwardedCall(.grpc, target: method.path, caller: call.caller, body: body)
    request.deadline = call.deadline
    request.traceParent = call.trace?.parent ?? call.context.traceParent
    request.traceState = call.context.traceState
    // A refusal in time tells the caller that nothing was done, which DEADLINE_EXCEEDED would not.
    outgoing = forwarder.forward(request, waitingAtMost: call.fitting(forwarder.patience)) { self.handle($0) }
    if outgoing == nil { call.finish(Self.overload) }
  }

  private func handle(_ event: OutgoingCall.Event) {
    guard !call.isEnded else { return }
    switch event {
    case .message(let message): call.send(message)
    case .credit: pauseOrResume()
    case .ended(.notForwarded):
      serveHere()
      if !isStream { local?.receiveEnd() }
    case .ended(.unknown): call.finish(Self.unknownOutcome)
    case .ended(.answered(let answer, let leader)):
      var trailers = RPCMetadata()
      try? trailers.add(leader, for: ForwardingHeader.leader)
      // A client that looks for the leader whenever it connects goes straight there again.
      call.unsettleConnection()
      let status = RPCStatus(answer)
      call.finish(isOverloaded && status.code == .ok ? Self.overload : status, trailers: trailers)
    }
  }

  private func serveHere() {
    outgoing = nil
    local = method.makeHandler(call)
    if let body = body.take() { local?.receive(body) }
    if isDraining { local?.serverIsDraining() }
    if isStream { call.resumeReading() }
  }

  private func pauseOrResume() {
    guard isStream, !call.isEnded else { return }
    if outgoing?.isWritable == true, call.isWritable, !isOverloaded {
      call.resumeReading()
    } else {
      call.pauseReading()
    }
  }

  func receive(_ message: ByteBuffer) {
    // The method's own handler refuses a unary call with a second message, or with none.
    if body != nil { serveHere() }
    if let local { return local.receive(message) }
    guard let outgoing else { return body = message }
    hasMessages = true
    if !outgoing.send(message) {
      isOverloaded = true
      outgoing.endRequest()
    }
    pauseOrResume()
  }

  func receiveEnd() {
    if body != nil { return forward() }
    if let outgoing { return outgoing.endRequest() }
    if local == nil { serveHere() }
    local?.receiveEnd()
  }

  func cancelled(_ reason: RPCCancellation) {
    outgoing?.cancel()
    local?.cancelled(reason)
  }

  func writabilityChanged() {
    if let local { local.writabilityChanged() } else { pauseOrResume() }
  }

  func serverIsDraining() {
    isDraining = true
    outgoing?.drain()
    local?.serverIsDraining()
  }
}

extension RPCStatus {
  fileprivate init(_ answer: ForwardedAnswer) {
    self.init(Code(rawValue: Int(answer.code)) ?? .unknown, answer.text, serializedDetails: Array(buffer: answer.body))
  }
}
