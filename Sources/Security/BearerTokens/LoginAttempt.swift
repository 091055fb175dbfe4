import Basics
package import Logging
package import NIOCore

/// Where, how and as whom a client tries to log in, for the log line about its refusal. It never holds a password or a token.
package struct LoginAttempt: Hashable, Sendable {
  package enum Port: String, Sendable {
    case rpc, http, registry, kafka
  }

  /// Enough for any e-mail address. A stranger chooses the name, and the log's handlers escape it.
  private static let longestUserBytes = 256

  package let port: Port
  /// Only Kafka's ports have one.
  package let listener: String?
  package let mechanism: String?
  /// As the client claims it.
  var user: String?

  package init(_ port: Port, listener: String? = nil, mechanism: String? = "Bearer", user: String? = nil) {
    self.port = port
    self.listener = listener
    self.mechanism = mechanism
    self.user = user
  }

  package func metadata(peer: SocketAddress?) -> Logger.Metadata {
    let fields = [
      "port": port.rawValue, "listener": listener, "mechanism": mechanism,
      "user": user?.cut(toBytes: Self.longestUserBytes), "peer": peer?.description ?? "unknown",
    ]
    return fields.compactMapValues { $0.map { .string($0) } }
  }
}
