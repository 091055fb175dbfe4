import GRPCNIOTransportHTTP2Posix
import NIOCore

/// The address of a node's gRPC API: `HOST:PORT`. The host is a name, an IPv4 address, or an IPv6 address in brackets;
/// without a host, as in `:8400`, it is this machine.
public struct NodeAddress: Sendable, Hashable, CustomStringConvertible {
  /// A name or an IP address, without brackets.
  public let host: String
  /// From 1 to 65535.
  public let port: Int

  /// Parses `HOST:PORT`.
  ///
  /// - Throws: ``ProgLogError/invalidAddress(_:reason:)``.
  public init(parsing text: String) throws(ProgLogError) {
    if text.contains("/") {
      throw .invalidAddress(text, reason: "give only the host and port, as in \(Self.authority(ofURL: text))")
    }
    guard let colon = text.lastIndex(of: ":") else {
      throw .invalidAddress(text, reason: "add the port, as in \(text.isEmpty ? "127.0.0.1" : text):8400")
    }
    var host = text[..<colon]
    if host.hasPrefix("["), host.hasSuffix("]") {
      host = host.dropFirst().dropLast()
    } else if host.contains(":") {
      throw .invalidAddress(text, reason: "an IPv6 address needs brackets, as in [::1]:8400")
    }
    // As Go's programs take it.
    if colon == text.startIndex { host = "localhost" }
    guard !host.isEmpty, !host.contains(where: \.isWhitespace), !host.utf8.contains(where: "[]\0".utf8.contains) else {
      throw .invalidAddress(text, reason: "give a host name or address, as in 127.0.0.1:8400")
    }
    let digits = text[text.index(after: colon)...]
    guard digits.allSatisfy({ $0.isASCII && $0.isNumber }), let port = Int(digits), (1...65_535).contains(port) else {
      throw .invalidAddress(text, reason: "the port must be a number from 1 to 65535")
    }
    self.host = String(host)
    self.port = port
    // gRPC's transport asserts this.
    guard !self.isNumeric || (try? NIOCore.SocketAddress(ipAddress: self.host, port: port)) != nil else {
      throw .invalidAddress(text, reason: "give a valid IP address, as in 127.0.0.1:8400 or [::1]:8400")
    }
  }

  /// `HOST:PORT` of `http://HOST:PORT/path`; the port of gRPC where there is none.
  private static func authority(ofURL text: String) -> String {
    let rest = text.firstRange(of: "://").map { text[$0.upperBound...] } ?? text[...]
    let authority = rest.prefix { $0 != "/" }
    if authority.isEmpty { return "127.0.0.1:8400" }
    return authority.last?.isNumber == true && authority.contains(":") ? String(authority) : "\(authority):8400"
  }

  /// - Parameters:
  ///   - host: a host's name or address, without brackets.
  ///   - port: from 1 to 65535.
  init(host: String, port: Int) {
    self.host = host
    self.port = port
  }

  /// The text that parses to this address.
  public var description: String {
    self.host.contains(":") ? "[\(self.host)]:\(self.port)" : "\(self.host):\(self.port)"
  }

  private var isIPv4: Bool {
    let octets = self.host.split(separator: ".", omittingEmptySubsequences: false)
    return octets.count == 4 && octets.allSatisfy { UInt8($0) != nil }
  }

  /// Whether the host is an address and no name.
  var isNumeric: Bool { self.isIPv4 || self.host.contains(":") }

  /// Addresses skip the resolver; names go through the system's.
  var target: any ResolvableTarget {
    if self.isIPv4 { return .ipv4(address: self.host, port: self.port) }
    if self.host.contains(":") { return .ipv6(address: self.host, port: self.port) }
    return .dns(host: self.host, port: self.port)
  }
}
