#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// An http or https URL, taken apart in the same way by every build.
///
/// Release programs have no ICU data (Sources/Support/CEmptyICUData). Without it `URLComponents.host` is nil for every name, and
/// international names cannot be converted; so neither is used, and such a name must be written in its `xn--` form.
package struct HTTPURL: Sendable {
  package var usesTLS: Bool
  /// A name or an address; IPv6 without brackets.
  package var host: String
  package var port: Int
  /// As written, with its percent signs; may be empty.
  package var path: String
  /// As written, without the question mark.
  package var query: String?
  package var login: (user: String, password: String)?

  /// - Returns: nil for anything that is not an http or https URL with a host and a port from 1 to 65535.
  package init?(_ text: String) {
    let authority = text.utf8.split(separator: UInt8(ascii: "/"), maxSplits: 2).dropFirst().first
    guard let hostAndPort = authority?.split(separator: UInt8(ascii: "@")).last, hostAndPort.allSatisfy({ $0 < 0x80 }),
      let url = URL(string: text), let scheme = url.scheme?.lowercased(), scheme == "http" || scheme == "https",
      let host = url.host(percentEncoded: false)
    else { return nil }
    usesTLS = scheme == "https"
    self.host = host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
    // Foundation has no port either for one that is too large for it.
    let endsInPort = hostAndPort.drop { $0 != UInt8(ascii: ":") }.count > 1 && hostAndPort.last != UInt8(ascii: "]")
    guard let port = url.port ?? (endsInPort ? nil : usesTLS ? 443 : 80), (1...65_535).contains(port),
      !self.host.isEmpty, self.host.utf8.allSatisfy(Self.isOfHost)
    else { return nil }
    self.port = port
    path = url.path(percentEncoded: true)
    query = url.query(percentEncoded: true)
    if let user = url.user(percentEncoded: false), !user.isEmpty {
      login = (user, url.password(percentEncoded: false) ?? "")
    }
  }

  /// A percent-encoded host may decode to anything, a line end among it, and the host goes into headers.
  private static func isOfHost(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: ":"):
      true
    default: false
    }
  }
}
