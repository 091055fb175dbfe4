package import NIOCore

/// A call that travels by itself has the layout of the frame that would open it.
extension ForwardedCall {
  package func encoded(now: NIODeadline) -> ByteBuffer {
    var buffer = ByteBuffer()
    ForwardingFrame.open(0, self).write(to: &buffer, now: now)
    return buffer
  }

  package init?(decoding buffer: ByteBuffer, now: NIODeadline) {
    guard case .open(_, let call)? = try? ForwardingFrame(decoding: buffer, now: now) else { return nil }
    self = call
  }
}
