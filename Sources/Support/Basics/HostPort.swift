/// `host:port`, with the host in brackets when it is an IPv6 address.
package struct HostPort: Sendable, Hashable, CustomStringConvertible {
  package var host: String
  package var port: Int

  package init(host: String, port: Int) {
    self.host = host
    self.port = port
  }

  /// Nil unless the text is a host and a port from 0 to 65535.
  package init?(_ text: String) {
    guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]) else { return nil }
    var host = text[..<colon]
    if host.hasPrefix("["), host.hasSuffix("]") {
      host = host.dropFirst().dropLast()
    } else if host.contains(":") {
      return nil  // An IPv6 address without brackets: where does it end?
    }
    guard !host.isEmpty, !host.contains(where: \.isWhitespace), !host.utf8.contains(where: "[]".utf8.contains) else {
      return nil
    }
    self.init(host: String(host), port: Int(port))
  }

  package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

  /// Whether only this machine can reach the host.
  package var isLoopback: Bool { IPAddress.isLoopback(host: host) }
}
