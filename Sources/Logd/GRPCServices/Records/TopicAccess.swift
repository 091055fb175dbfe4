import Authorization
import CommitLog
import NIOCore
import RPCServer

/// Who may do what to which topic. What a request is about only its handler knows, so that an interceptor cannot judge it.
struct TopicAccess: Sendable {
  /// nil: everybody may do everything.
  let control: AccessControl?

  /// nil when the caller may do it.
  func refusal(
    of kind: RequestKind, on name: String, as objectKind: ObjectKind = .topic, to call: RPCCall
  ) -> RPCStatus? {
    guard let control else { return nil }
    let identity = (call.peer.identity as? Principal)?.identity
    let answer = control.answer(
      kind, on: Object(topic: name), as: objectKind, of: identity, from: call.peer.remoteAddress)
    return RPCStatus(answer, path: call.method.path)
  }

  /// The same for a stream that was permitted when it began, and whose caller may have lost the right since. Only a refusal is counted.
  func withdrawal(of kind: RequestKind, on topic: String, from call: RPCCall) -> RPCStatus? {
    guard let control else { return nil }
    let identity = (call.peer.identity as? Principal)?.identity
    return control.permits(kind, on: Object(topic: topic), to: identity) ? nil : refusal(of: kind, on: topic, to: call)
  }

  /// What the caller is told of a topic or partition that was not found.
  func status(of error: TopicLookupError, for call: RPCCall) -> RPCStatus {
    RPCStatus(error.shown(to: (call.peer.identity as? Principal)?.identity, by: control))
  }

  func shows(_ topic: String, to call: RPCCall) -> Bool {
    control?.shows(topic, to: (call.peer.identity as? Principal)?.identity) ?? true
  }

  /// Without a line in the server's log when not: for what is left out of a list.
  func permits(_ kinds: [RequestKind], on name: String, as objectKind: ObjectKind = .topic, to call: RPCCall) -> Bool {
    guard let control else { return true }
    let identity = (call.peer.identity as? Principal)?.identity
    return kinds.contains { control.permits($0, on: Object(topic: name), as: objectKind, to: identity) }
  }
}

extension AccessControl {
  /// Whether the caller is to know that there is such an object, which any right to it allows. Nothing is counted or logged.
  func shows(_ name: String, as kind: ObjectKind = .topic, to identity: Identity?) -> Bool {
    [RequestKind.consume, .produce, .admin].contains { permits($0, on: Object(topic: name), as: kind, to: identity) }
  }
}

extension RPCStatus {
  /// nil when the call is permitted.
  init?(_ answer: AccessControl.Answer, path: String) {
    switch answer {
    case .permitted: return nil
    case .denied(let refusal):
      self.init(
        .permissionDenied, "\(refusal)",
        details: [
          RPCStatus.errorInfo(
            "PERMISSION_DENIED",
            [
              "subject": refusal.subject.text, "object": refusal.object.text, "action": refusal.action.text,
            ])
        ])
    case .unauthenticated(let reason): self.init(.unauthenticated, reason)
    case .unknown: self.init(.permissionDenied, "this server has no access rule for \(path)")
    }
  }
}

extension RPCStatus {
  init(_ refusal: UsageRefusal) {
    self.init(.resourceExhausted, refusal.description, details: [Self.errorInfo("LIMIT_EXCEEDED")])
  }
}

extension UsageLimiter {
  func charge(
    _ direction: UsageMeter.Direction, bytes: Int, on topic: String, by call: RPCCall
  ) throws(RPCStatus) -> TimeAmount {
    do throws(UsageRefusal) {
      return try charge(
        direction, bytes: bytes, on: topic, by: (call.peer.identity as? Principal)?.identity.subject.text)
    } catch { throw RPCStatus(error) }
  }
}
