package import NIOCore

/// The server's side of one call. Every function is called on the call's event loop.
package protocol RPCCallHandler: AnyObject {
  /// One message of the request, without its prefix and decompressed.
  func receive(_ message: ByteBuffer)

  /// The client will send no more.
  func receiveEnd()

  /// The call has ended without `finish`; nothing sent from here on reaches the client. Not called after `finish`.
  func cancelled(_ reason: RPCCancellation)

  /// `RPCCall.isWritable` has changed.
  func writabilityChanged()

  /// The server is about to go. A call that would go on for ever should finish with UNAVAILABLE; others need not care.
  func serverIsDraining()
}

extension RPCCallHandler {
  package func cancelled(_ reason: RPCCancellation) {}
  package func writabilityChanged() {}
  package func serverIsDraining() {}
}

/// Why a call ended before its handler finished it.
package enum RPCCancellation: Equatable, Sendable {
  /// The client gave up: RST_STREAM with this HTTP/2 error code.
  case clientReset(code: Int)
  case deadlineExceeded
  case connectionLost
  case serverShuttingDown
  /// The server ended it with this status: a malformed or oversized request, or a client that reads too slowly.
  case failed(RPCStatus)
}

/// Enforces exactly one message of request (UNIMPLEMENTED otherwise, by gRPC's table of status codes), and passes it on
/// when the client is through.
final class SingleRequestHandler: RPCCallHandler {
  private let call: RPCCall
  private let body: (ByteBuffer, RPCCall) -> Void
  private var request: ByteBuffer?

  init(call: RPCCall, body: @escaping (ByteBuffer, RPCCall) -> Void) {
    self.call = call
    self.body = body
  }

  func receive(_ message: ByteBuffer) {
    guard request == nil else {
      request = nil
      return call.finish(RPCStatus(.unimplemented, "\(call.method.path) takes one message, but more were sent"))
    }
    request = message
  }

  func receiveEnd() {
    guard let request else {
      return call.finish(RPCStatus(.unimplemented, "\(call.method.path) takes one message, but none was sent"))
    }
    self.request = nil
    body(request, call)
  }
}
