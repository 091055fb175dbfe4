package import NIOCore

/// A call that another member has forwarded, for the protocol that serves it. It is confined to the node's event loop.
package final class IncomingCall {
  package enum Event {
    case message(ByteBuffer)
    case endOfRequest
    /// The caller has left, or its member has. The call must still be answered.
    case cancelled
    /// The member is stopping, so a call that only waits is to be answered.
    case draining
  }

  package let request: ForwardedCall
  package var onEvent: ((Event) -> Void)?
  private let id: UInt64
  /// This is nil once the call is answered.
  private var link: MemberLink?
  private var uncreditedBytes = 0

  init(_ request: ForwardedCall, id: UInt64, link: MemberLink) {
    self.request = request
    self.id = id
    self.link = link
  }

  package func send(_ message: ByteBuffer) {
    link?.send(.message(id, message), bytes: message.readableBytes, for: request.caller)
  }

  /// Lets a stream send as many bytes as its handler has taken, with ``ForwardedCall/messageOverheadBytes`` for each message.
  package func credit(_ bytes: Int) {
    guard request.body == nil else { return }
    uncreditedBytes -= bytes
    link?.connection.send(.credit(id, bytes: UInt32(bytes)))
  }

  package func answer(_ answer: ForwardedAnswer) {
    onEvent = nil
    link.take()?.finish(id, answer, for: request.caller)
  }

  func receive(_ message: ByteBuffer) throws(ForwardingViolation) {
    guard request.body == nil, uncreditedBytes < ForwardedCall.windowBytes else {
      throw .init("it has sent a message without credit")
    }
    uncreditedBytes += message.readableBytes + ForwardedCall.messageOverheadBytes
    onEvent?(.message(message))
  }
}
