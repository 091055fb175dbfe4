import NIOCore

/// The host that a request's `Host` header names.
package struct RequestHost: Sendable {
  /// Nobody can register a name below these: RFC 6761 and 8375, ICANN's domain for private use, and Kubernetes' two.
  private static let privateDomains = [".localhost", ".home.arpa", ".internal", ".svc", ".cluster.local"]

  /// In lower case, without port, brackets or final dot.
  package let name: String

  /// - Parameter authority: `HOST` or `HOST:PORT`, with an IPv6 address in brackets.
  package init(_ authority: some StringProtocol) {
    let text = authority.lowercased()
    let host = text.hasPrefix("[") ? text.dropFirst().prefix { $0 != "]" } : text.prefix { $0 != ":" }
    name = String(host.hasSuffix(".") ? host.dropLast() : host)
  }

  /// Whether a browser finds it without asking anybody.
  package var isLiteral: Bool { name == "localhost" || (try? SocketAddress(ipAddress: name, port: 0)) != nil }

  /// Whether public DNS can resolve it, so that it may belong to a stranger.
  package var isPublicName: Bool {
    name.contains(".") && !isLiteral && !Self.privateDomains.contains(where: name.hasSuffix)
  }
}
