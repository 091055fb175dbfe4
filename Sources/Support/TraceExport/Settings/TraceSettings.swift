package import Telemetry
import Tracing

/// Which traces to keep and where to send them. Off unless a destination is set.
package struct TraceSettings: Sendable {
  package var sampler = Sampler.always
  /// The attributes of the spans' producer: the program, its version and its instance.
  package var resource: [FinishedSpan.Attribute] = []
  package var collector: Collector?
  /// A file for lines of OTLP JSON.
  package var file: String?
  package var limits = SpanBuffer.Limits()
  /// Between two exports, unless a whole batch is ready before.
  package var interval = Duration.seconds(5)
  /// For one batch, including retries.
  package var exportTimeout = Duration.seconds(30)

  /// For the remaining spans when the program ends.
  package var shutdownTimeout = Duration.seconds(3)

  package var isOn: Bool { collector != nil || file != nil }

  package init() {}
}

/// A server that accepts spans over OTLP.
package struct Collector: Hashable, Sendable {
  package enum Encoding: String, CaseIterable, Sendable {
    case grpc
    case protobuf = "http/protobuf"
    case json = "http/json"
  }

  package var encoding: Encoding
  package var isSecure: Bool
  package var host: String
  package var port: Int
  /// For OTLP over HTTP.
  package var path: String
  /// Sent with each request. Usually API keys, so never log them.
  package var headers: [Header] = []
  package var isCompressed = false
  /// For a single attempt.
  package var timeout = Duration.seconds(10)
  /// PEM files.
  package var authorities: String?
  package var certificate: String?
  package var privateKey: String?

  package struct Header: Hashable, Sendable {
    package var name: String
    package var value: String
  }

  /// The URL without the path.
  var origin: String {
    let host = host.contains(":") ? "[\(host)]" : host
    return "\(isSecure ? "https" : "http")://\(host):\(port)"
  }

  /// Without the headers and the query, which may hold secrets.
  package var description: String {
    "\(origin)\(encoding == .grpc ? "" : path.prefix { $0 != "?" }) (\(encoding.rawValue))"
  }
}
