import Broker
package import NIOCore
import Transport

/// A call on its way to the leader, for the protocol that received it. It is confined to the node's event loop.
package final class OutgoingCall {
  package enum Event {
    case message(ByteBuffer)
    /// ``OutgoingCall/isWritable`` may have become true.
    case credit
    /// This is the last event.
    case ended(Outcome)
  }

  package enum Outcome: Sendable {
    /// No other member has begun the call. This node's own handler must serve or refuse it.
    case notForwarded
    case answered(ForwardedAnswer, leader: String)
    /// The leader may have carried the call out.
    case unknown
  }

  package static let unknownOutcomeText =
    "the leader changed or became unreachable after this member had forwarded the request; it may or may not have been carried out"
  package static let overloadText =
    "this caller has too many requests on their way from this member to the leader; try again, or send fewer at a time"

  let request: ForwardedCall
  let owner: ConnectionTable.Owner
  /// The call is not sent after this time.
  var lastChance: NIODeadline
  /// This is nil while the call waits for a leader, and after its end.
  var place: (connection: FrameHandler, id: UInt64)?
  private let forwarder: Forwarder
  private var onEvent: ((Event) -> Void)?
  private var hasBegun = false
  private var uncreditedBytes = 0

  init(
    _ request: ForwardedCall, until lastChance: NIODeadline, _ forwarder: Forwarder, onEvent: @escaping (Event) -> Void
  ) {
    self.request = request
    self.lastChance = lastChance
    self.forwarder = forwarder
    self.onEvent = onEvent
    let user = request.caller.user
    owner = .init(user: user, address: user == nil ? request.caller.address?.ipAddress ?? "" : "", port: .rpc)
  }

  var openingBytes: Int { ForwardingBudget.callBytes + request.target.utf8.count + (request.body?.readableBytes ?? 0) }

  /// A stream takes no message until the leader has begun it, so nothing has to be kept for another attempt.
  package var isWritable: Bool { hasBegun && uncreditedBytes < ForwardedCall.windowBytes }

  /// - Returns: false if the caller is over its share. The message is then not sent, and no later one may be.
  package func send(_ message: ByteBuffer) -> Bool {
    precondition(isWritable, "a message was forwarded without credit")
    let bytes = message.readableBytes + ForwardedCall.messageOverheadBytes
    guard place != nil, forwarder.reserve(bytes, for: owner) else { return false }
    uncreditedBytes += bytes
    tell { .message($0, message) }
    return true
  }

  package func endRequest() { tell(ForwardingFrame.endOfRequest) }

  /// Says that the caller has left. The last event still comes.
  package func cancel() {
    lastChance = .distantPast
    tell(ForwardingFrame.cancel)
  }

  /// Says that this node is stopping.
  package func drain() {
    lastChance = .distantPast
    tell(ForwardingFrame.drain)
  }

  private func tell(_ frame: (UInt64) -> ForwardingFrame) {
    if let place { place.connection.send(frame(place.id)) }
  }

  func receive(_ message: ByteBuffer) { onEvent?(.message(message)) }

  func credit(_ bytes: Int) throws(ForwardingViolation) {
    guard bytes <= uncreditedBytes else { throw .init("it has credited more than was sent") }
    hasBegun = true
    uncreditedBytes -= bytes
    forwarder.release(bytes, of: owner)
    onEvent?(.credit)
  }

  func end(_ outcome: Outcome) {
    guard let onEvent = onEvent.take() else { return }
    place = nil
    forwarder.release(openingBytes + uncreditedBytes, of: owner)
    forwarder.metrics.count(outcome)
    onEvent(.ended(outcome))
  }
}
