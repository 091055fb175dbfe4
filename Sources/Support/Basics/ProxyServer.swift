/// An HTTP proxy, through which a server is reached by CONNECT.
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
  /// The credentials for the proxy itself.
  package var login: Login?

  package init(host: String, port: Int, login: Login? = nil) {
    self.host = host
    self.port = port
    self.login = login
  }

  /// Reads `http://user:password@host:3128`; nil for anything else, proxies over TLS or SOCKS among it.
  package init?(_ text: String) {
    guard let url = HTTPURL(text), !url.usesTLS else { return nil }
    self.init(host: url.host, port: url.port, login: url.login.map { Login(user: $0.user, password: $0.password) })
  }
}

/// The proxy that the environment asks for, read as Go's httpproxy does, by which kubectl goes.
package struct ProxyEnvironment {
  package enum Route: Hashable, Sendable {
    case direct
    case through(ProxyServer)
    /// The variable asks for a proxy of a kind that we cannot use.
    case unknown(variable: String)
  }

  private let variable: (String) -> String?

  /// - Parameter variable: gives the value of an environment variable.
  package init(_ variable: @escaping (String) -> String?) { self.variable = variable }

  package func route(to server: HTTPURL) -> Route {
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
      if let value = variable(name), !value.isEmpty { return (name, value) }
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
    case network(IPNetwork)
    case address(IPAddress, port: String?)
    /// - Parameter suffix: begins with a dot.
    case domain(suffix: String, includesItself: Bool, port: String?)
  }

  private let rules: [Rule]

  init(_ list: String) {
    rules = list.lowercased().split(separator: ",").compactMap { Self.rule(String($0.filter { !$0.isWhitespace })) }
  }

  func contains(_ server: HTTPURL) -> Bool {
    let host = server.host.lowercased()
    let address = IPAddress(host)
    if server.isLoopback { return true }
    return rules.contains { rule in
      switch rule {
      case .everything: true
      case .network(let network): network.contains(host)
      case .address(let excepted, let port): address == excepted && (port ?? "\(server.port)") == "\(server.port)"
      case .domain(let suffix, let includesItself, let port):
        (host.hasSuffix(suffix) || includesItself && host == suffix.dropFirst())
          && (port ?? "\(server.port)") == "\(server.port)"
      }
    }
  }

  private static func rule(_ text: String) -> Rule? {
    if text == "*" { return .everything }
    if text.contains("/") { return IPNetwork(text).map(Rule.network) }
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
