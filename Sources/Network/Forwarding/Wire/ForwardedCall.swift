package import Broker
package import NIOCore

/// A call of gRPC or HTTP with its caller, as the member that received it knows them.
package struct ForwardedCall: Sendable {
  package enum API: UInt8, Sendable {
    case grpc = 1
    case http = 2
    /// The schema registry.
    case registry = 3
  }

  /// A stream stops when this many bytes have no credit. It allows 25 MB/s with 40 ms between the members.
  static let windowBytes = 1 << 20
  /// Flow control adds this to each message, so that empty ones are bounded too.
  package static let messageOverheadBytes = 64

  package var api: API
  /// The path of a gRPC method, or an HTTP method and URI with a space between them.
  package var target: String
  package var caller: Caller
  /// The whole request. nil opens a stream of messages.
  package var body: ByteBuffer?
  package var deadline: NIODeadline?
  package var traceParent: String?
  package var traceState: String?

  package init(_ api: API, target: String, caller: Caller, body: ByteBuffer?) {
    self.api = api
    self.target = target
    self.caller = caller
    self.body = body
  }
}

/// The end of a forwarded call: gRPC's code, message and details, or HTTP's status, header lines and body.
package struct ForwardedAnswer: Equatable, Sendable {
  package var code: UInt16
  package var text: String
  package var body: ByteBuffer

  package init(code: UInt16, text: String = "", body: ByteBuffer = ByteBuffer()) {
    self.code = code
    self.text = text
    self.body = body
  }
}

/// The names that clients see, as HTTP headers and as gRPC metadata.
package enum ForwardingHeader {
  /// A request with the value ``refuse`` is never forwarded.
  package static let mode = "proglog-forward"
  package static let refuse = "false"
  /// A forwarded response names the member that served it.
  package static let leader = "proglog-leader"
}
