import Basics
package import ConfigFiles
import Yams

extension ClientAddressBook {
  /// The maximum file size. It is many times enough for a cluster's limit of 32 members with names of up to 253 bytes.
  package static let maximumFileBytes = 64 << 10

  /// The maximum length of a DNS name in text form (RFC 1035 §2.3.4).
  private static let maximumHostBytes = 253

  private enum Key: String, CaseIterable {
    case internalHosts = "internal"
    case members
  }

  private static let shape = """
    write "internal:" with a list of hosts, and "members:" with a line "NAME: HOST:PORT" for each member
    """

  /// Reads what is in a file, in whichever encoding it was saved.
  package init(bytes: [UInt8]) throws(EditedFileError) {
    let yaml: String
    do { yaml = try EditedText(decoding: bytes).text } catch { throw EditedFileError(description: "\(error)") }
    try self.init(yaml: yaml)
  }

  /// Reads a file's text:
  ///
  ///     internal:
  ///       - log.default.svc
  ///       - .log-headless.default.svc
  ///     members:
  ///       log-0: 203.0.113.9:8400
  ///       log-1: "[2001:db8::1]:8400"
  ///
  /// Either may be missing. A file without anything is refused: it is one that is just being written.
  package init(yaml: String) throws(EditedFileError) {
    guard yaml.utf8.count <= Self.maximumFileBytes else {
      throw EditedFileError(description: "it is longer than \(Self.maximumFileBytes) bytes")
    }
    var hosts: [String] = []
    var members: [String: HostPort] = [:]
    for (name, value) in try EditedYAML.mapping(of: yaml, shape: Self.shape) {
      switch name.scalar.flatMap({ Key(rawValue: $0.string) }) {
      case .internalHosts: hosts = try Self.hosts(value)
      case .members: members = try Self.members(value)
      case nil:
        throw EditedFileError(
          at: name, "there is no \"\(name.scalar?.string ?? "")\" here",
          "use \(Key.allCases.map(\.rawValue).joined(separator: " and "))")
      }
    }
    self.init(internalHosts: hosts, members: members)
  }

  private static func hosts(_ node: Node) throws(EditedFileError) -> [String] {
    if node.isNothing { return [] }
    guard case .sequence(let list) = node else {
      throw EditedFileError(at: node, "internal is not a list", "write one host per line, after a hyphen")
    }
    var hosts: [String] = []
    for item in list {
      guard let host = item.scalar?.string, isHost(host) else {
        throw EditedFileError(
          at: item, "\"\(item.scalar?.string ?? "")\" is not a valid host",
          "write a host name or an address, without port or brackets; a leading dot stands for any host below")
      }
      hosts.append(host)
    }
    return hosts
  }

  private static func isHost(_ text: String) -> Bool {
    let name = text.hasPrefix(".") ? text.dropFirst() : text[...]
    let isName = (1...maximumHostBytes).contains(name.utf8.count) && name.utf8.allSatisfy(NodeName.isAllowed)
    return !name.hasPrefix(".") && (isName || isIPv6Address(text))
  }

  /// Near enough to tell it from a host with a port.
  private static func isIPv6Address(_ text: String) -> Bool {
    text.count { $0 == ":" } >= 2 && text.allSatisfy { $0.isHexDigit || $0 == ":" || $0 == "." }
  }

  private static func members(_ node: Node) throws(EditedFileError) -> [String: HostPort] {
    if node.isNothing { return [:] }
    guard case .mapping(let mapping) = node else {
      throw EditedFileError(at: node, "members is not a mapping", "write a line \"NAME: HOST:PORT\" for each")
    }
    var members: [String: HostPort] = [:]
    for (key, value) in mapping {
      guard let name = key.scalar?.string, NodeName.isValid(name) else {
        throw EditedFileError(
          at: key, "\"\(key.scalar?.string ?? "")\" is not a valid node name", "use \(NodeName.rule)")
      }
      guard let text = value.scalar?.string, let address = HostPort(text) else {
        throw EditedFileError(
          at: value, "\"\(value.scalar?.string ?? "")\", of \(name), is not a valid address",
          "write HOST:PORT in quotes, with an IPv6 host in brackets")
      }
      if let fault = address.advertisingFault {
        throw EditedFileError(
          at: value, "\"\(text)\", of \(name), cannot be advertised: \(fault)", HostPort.advertisingAdvice)
      }
      members[name] = address
    }
    return members
  }
}
