import NIOCore

/// The leader's end of the connection that carries one member's calls.
final class MemberLink {
  /// A member's budget allows no more.
  private static let maximumCalls = ForwardingBudget.defaultCapacity / ForwardingBudget.callBytes

  let connection: FrameHandler
  private let begin: (IncomingCall) -> Bool
  private var calls: [UInt64: IncomingCall] = [:]
  /// Whether the member has been told to replace the connection.
  private(set) var isDraining = false

  /// - Parameter begin: returns false if it has done nothing with the call.
  init(_ connection: FrameHandler, begin: @escaping (IncomingCall) -> Bool) {
    self.connection = connection
    self.begin = begin
  }

  func receive(_ frame: ForwardingFrame) throws(ForwardingViolation) {
    switch frame {
    case .open(let id, let request):
      guard calls[id] == nil, calls.count < Self.maximumCalls else { throw .init("it has opened a call too many") }
      let call = IncomingCall(request, id: id, link: self)
      calls[id] = call
      if !isDraining, begin(call) { return call.credit(0) }
      calls[id] = nil
      connection.send(.declined(id))
    case .message(let id, let message): try calls[id]?.receive(message)
    case .endOfRequest(let id): calls[id]?.onEvent?(.endOfRequest)
    case .cancel(let id): calls[id]?.onEvent?(.cancelled)
    case .drain(ForwardingFrame.linkID): drain()
    case .drain(let id): calls[id]?.onEvent?(.draining)
    case .greeting, .welcome, .credit, .declined, .answer, .login: throw .init("it has sent a frame out of turn")
    }
  }

  func finish(_ id: UInt64, _ answer: ForwardedAnswer) {
    calls[id] = nil
    connection.send(.answer(id, answer))
  }

  func drain() {
    guard !exchange(&isDraining, with: true) else { return }
    connection.send(.drain(ForwardingFrame.linkID))
    for (_, call) in calls.sorted(by: { $0.key < $1.key }) { call.onEvent?(.draining) }
  }

  func cancelAll() {
    for (_, call) in exchange(&calls, with: [:]).sorted(by: { $0.key < $1.key }) { call.onEvent?(.cancelled) }
  }
}
