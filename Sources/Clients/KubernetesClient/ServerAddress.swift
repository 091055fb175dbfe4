import Basics

/// The URL of an API server or proxy, taken apart.
package struct ServerAddress: Sendable, Hashable, CustomStringConvertible {
  package var usesTLS: Bool
  /// A name or an address; IPv6 without brackets.
  package var host: String
  package var port: Int
  /// The prefix before `/api`: empty, or a path without a trailing slash.
  package var path: String

  package init(usesTLS: Bool, host: String, port: Int, path: String = "") {
    self.usesTLS = usesTLS
    self.host = host
    self.port = port
    self.path = path
  }

  /// Reads `https://host:6443/path`; nil for anything that is not an http or https URL with a host.
  init?(_ text: String) {
    guard let url = HTTPURL(text) else { return nil }
    (usesTLS, host, port, path) = (url.usesTLS, url.host, url.port, url.path)
    while path.hasSuffix("/") { path.removeLast() }
  }

  /// `host:port` as the Host header and URLs write it.
  var authority: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
  package var description: String { "\(usesTLS ? "https" : "http")://\(authority)\(path)" }
}
