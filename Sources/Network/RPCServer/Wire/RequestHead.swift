package import NIOCore
import NIOHPACK

/// The header block of a request, read once and judged by gRPC's rules.
struct RequestHead {
  /// How the messages of the request may be compressed.
  enum Encoding: String {
    case identity
    case gzip
  }

  /// Why a request is no call.
  enum Rejection: Error, Equatable {
    /// Not gRPC at all: answered with an HTTP status.
    case http(status: String, headers: [String: String])
    /// gRPC, but not one that we can serve: answered with trailers only.
    case status(RPCStatus)
    /// As `status`, with the encodings that we know.
    case unsupportedEncoding(RPCStatus)
  }

  static let contentType = "application/grpc"
  static let acceptedEncodings = "identity,gzip"
  private static let fieldOverheadBytes = 32

  var path = ""
  var timeout: TimeAmount?
  var encoding = Encoding.identity
  var acceptsGzip = false
  /// The client's trace context (W3C Trace Context).
  var traceParent: String?
  var traceState: String?
  /// The size of the whole block, as HPACK counts it (RFC 7541, 4.1).
  private(set) var bytes = 0

  /// `te: trailers` is demanded by the specification only to detect broken proxies; its absence is tolerated, as by
  /// every other server.
  init(_ headers: HPACKHeaders) throws(Rejection) {
    var method = ""
    var contentType = ""
    var encoding = "identity"
    var timeout: String?
    for (name, value, _) in headers {
      bytes += name.utf8.count + value.utf8.count + Self.fieldOverheadBytes
      switch name {
      case ":path": path = value
      case ":method": method = value
      case "content-type": contentType = value
      case "grpc-timeout": timeout = value
      case "grpc-encoding": encoding = value
      case "grpc-accept-encoding":
        acceptsGzip = acceptsGzip || value == "gzip" || Self.list(value).contains("gzip")
      case "traceparent": traceParent = value
      case "tracestate": traceState = value
      default: break
      }
    }
    guard method == "POST" else { throw .http(status: "405", headers: ["allow": "POST"]) }
    guard Self.isGRPC(contentType) else { throw .http(status: "415", headers: ["accept": Self.contentType]) }
    guard let knownEncoding = Encoding(rawValue: encoding) else {
      throw .unsupportedEncoding(
        RPCStatus(
          .unimplemented, "grpc-encoding \(encoding) is not supported; supported are \(Self.acceptedEncodings)"))
    }
    self.encoding = knownEncoding
    if let timeout {
      guard let parsed = TimeoutHeader.parse(timeout) else {
        throw .status(
          RPCStatus(.internal, "malformed grpc-timeout \"\(timeout)\": expected up to 8 digits and one of H M S m u n"))
      }
      self.timeout = parsed
    }
  }

  /// `application/grpc`, alone or with a subtype or a parameter; `application/grpc-web` is another protocol.
  private static func isGRPC(_ value: String) -> Bool {
    if value == contentType { return true }
    guard value.hasPrefix(contentType) else { return false }
    let next = value.utf8.dropFirst(contentType.utf8.count).first
    return next == UInt8(ascii: "+") || next == UInt8(ascii: ";")
  }

  private static func list(_ value: String) -> [String] {
    value.split(separator: ",").map { String($0.filter { $0 != " " }) }
  }
}

/// The value of `grpc-timeout`: one to eight digits and a unit (gRPC over HTTP/2, "Timeout").
package enum TimeoutHeader {
  /// The cap on timeouts: a hundred years, which nobody waits for. 99999999 hours do not fit in nanoseconds.
  package static let longest = TimeAmount.hours(24 * 365 * 100)

  /// Returns `nil` if `value` is malformed.
  package static func parse(_ value: String) -> TimeAmount? {
    let characters = value.utf8
    guard (2...9).contains(characters.count), let unit = characters.last else { return nil }
    var amount: Int64 = 0
    for digit in characters.dropLast() {
      guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
      amount = amount * 10 + Int64(digit - UInt8(ascii: "0"))
    }
    let nanosecondsPerUnit: Int64
    switch unit {
    case UInt8(ascii: "n"): nanosecondsPerUnit = 1
    case UInt8(ascii: "u"): nanosecondsPerUnit = 1000
    case UInt8(ascii: "m"): nanosecondsPerUnit = 1_000_000
    case UInt8(ascii: "S"): nanosecondsPerUnit = 1_000_000_000
    case UInt8(ascii: "M"): nanosecondsPerUnit = 60 * 1_000_000_000
    case UInt8(ascii: "H"): nanosecondsPerUnit = 3600 * 1_000_000_000
    default: return nil
    }
    let (nanoseconds, overflow) = amount.multipliedReportingOverflow(by: nanosecondsPerUnit)
    return overflow ? longest : min(.nanoseconds(nanoseconds), longest)
  }
}
