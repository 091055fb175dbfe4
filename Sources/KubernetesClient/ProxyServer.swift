import Basics
import Glibc

/// An HTTP proxy, through which the API server is reached by CONNECT.
package struct ProxyServer: Sendable, Hashable {
  package struct Login: Sendable, Hashable {
    package var user: String
    package var password: String

    package init(user: String, password: String) {
      self.user = user
      self.password = password
    }
  }

  package var host: String
  package var port: Int
  /// What the proxy itself asks for.
  package var login: Login?

  package init(host: String, port: Int, login: Login? = nil) {
    self.host = host
    self.port = port
    self.login = login
  }

  /// Reads `http://user:password@host:3128`; nil for anything else, proxies over TLS or SOCKS among it.
  init?(_ text: String) {
    guard let url = HTTPURL(text), !url.usesTLS else { return nil }
    self.init(host: url.host, port: url.port, login: url.login.map { Login(user: $0.user, password: $0.password) })
  }

  /// With the login: not for logs.
  var url: String {
    let authority = ServerAddress(usesTLS: false, host: host, port: port).authority
    guard let login else { return "http://\(authority)" }
    return "http://\(PercentEncoding.encode(login.user)):\(PercentEncoding.encode(login.password))@\(authority)"
  }
}

/// The proxy that the environment asks for, read as Go's httpproxy does, by which kubectl goes.
struct ProxyEnvironment {
  enum Route: Hashable {
    case direct
    case through(ProxyServer)
    /// The variable asks for a proxy of a kind that we cannot use.
    case unknown(variable: String)
  }

  private let variables: [String: String]

  init(_ variables: [String: String]) { self.variables = variables }

  func route(to server: ServerAddress) -> Route {
    guard let (name, value) = first(server.usesTLS ? ["HTTPS_PROXY", "https_proxy"] : ["HTTP_PROXY", "http_proxy"]),
      !ProxyExceptions(first(["NO_PROXY", "no_proxy"])?.value ?? "").contains(server)
    else { return .direct }
    // `proxy:3128` is enough.
    guard let proxy = ProxyServer(value.contains("://") ? value : "http://\(value)") else {
      return .unknown(variable: name)
    }
    return .through(proxy)
  }

  private func first(_ names: [String]) -> (name: String, value: String)? {
    for name in names {
      if let value = variables[name], !value.isEmpty { return (name, value) }
    }
    return nil
  }
}

/// The servers that are reached without a proxy: `NO_PROXY`, and whatever is on this machine.
///
/// Names stand for their subdomains too, `.name` and `*.name` for those alone. Addresses, networks (`10.0.0.0/8`) and
/// `*` are known; names and addresses may have a port. What cannot be read is passed over, as in Go.
struct ProxyExceptions {
  private enum Rule {
    case everything
    case network(IPAddress, prefix: Int)
    case address(IPAddress, port: String?)
    /// - Parameter suffix: begins with a dot.
    case domain(suffix: String, includesItself: Bool, port: String?)
  }

  private let rules: [Rule]

  init(_ list: String) {
    rules = list.lowercased().split(separator: ",").compactMap { Self.rule(String($0.filter { !$0.isWhitespace })) }
  }

  func contains(_ server: ServerAddress) -> Bool {
    let host = server.host.lowercased()
    let address = IPAddress(host)
    if host == "localhost" || address?.isLoopback == true { return true }
    return rules.contains { rule in
      switch rule {
      case .everything: true
      case .network(let network, let prefix): address?.isWithin(network, prefix: prefix) ?? false
      case .address(let excepted, let port): address == excepted && (port ?? "\(server.port)") == "\(server.port)"
      case .domain(let suffix, let includesItself, let port):
        (host.hasSuffix(suffix) || includesItself && host == suffix.dropFirst())
          && (port ?? "\(server.port)") == "\(server.port)"
      }
    }
  }

  private static func rule(_ text: String) -> Rule? {
    if text == "*" { return .everything }
    if let slash = text.firstIndex(of: "/") {
      guard let network = IPAddress(String(text[..<slash])), let prefix = Int(text[text.index(after: slash)...]),
        (0...network.bytes.count * 8).contains(prefix)
      else { return nil }
      return .network(network, prefix: prefix)
    }
    let (host, port) = split(text)
    if let address = IPAddress(host) { return .address(address, port: port) }
    let name = host.hasPrefix("*.") ? String(host.dropFirst()) : host
    if name.isEmpty { return nil }
    return .domain(
      suffix: name.hasPrefix(".") ? name : ".\(name)", includesItself: !name.hasPrefix("."), port: port)
  }

  /// Takes `host:port` and `[IPv6]:port` apart; an address of IPv6 alone has more colons.
  private static func split(_ text: String) -> (host: String, port: String?) {
    guard let colon = text.lastIndex(of: ":") else { return (text, nil) }
    let host = text[..<colon]
    let port = text[text.index(after: colon)...]
    if host.hasPrefix("[") && host.hasSuffix("]") {
      return (String(host.dropFirst().dropLast()), port.isEmpty ? nil : String(port))
    }
    return host.contains(":") ? (text, nil) : (String(host), port.isEmpty ? nil : String(port))
  }
}

/// An address of IPv4 or IPv6 in network order.
private struct IPAddress: Hashable {
  /// 4 or 16.
  let bytes: [UInt8]

  init?(_ text: String) {
    var bytes = [UInt8](repeating: 0, count: 16)
    if inet_pton(AF_INET, text, &bytes) == 1 {
      self.bytes = Array(bytes.prefix(4))
    } else if inet_pton(AF_INET6, text, &bytes) == 1 {
      // `::ffff:10.0.0.1` is 10.0.0.1.
      let isMapped = bytes.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF])
      self.bytes = isMapped ? Array(bytes.suffix(4)) : bytes
    } else {
      return nil
    }
  }

  var isLoopback: Bool {
    bytes.count == 4 ? bytes[0] == 127 : bytes.last == 1 && bytes.dropLast().allSatisfy { $0 == 0 }
  }

  func isWithin(_ network: IPAddress, prefix: Int) -> Bool {
    guard bytes.count == network.bytes.count else { return false }
    return (0..<prefix).allSatisfy { bit in
      (bytes[bit / 8] ^ network.bytes[bit / 8]) & (0x80 >> UInt8(bit % 8)) == 0
    }
  }
}
