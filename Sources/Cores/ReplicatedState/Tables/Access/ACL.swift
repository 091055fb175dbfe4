import LogFormat
package import NIOCore

/// One of Kafka's ACL bindings: a principal at a host is allowed or denied an operation on resources. Enums have Kafka's numbers.
package struct ACL: Hashable, Sendable {
  package enum ResourceType: Int8, CaseIterable, Sendable {
    case topic = 2
    case group, cluster, transactionalID, delegationToken, user
  }

  package enum PatternType: Int8, CaseIterable, Sendable {
    /// The name itself, or every name if it is `*`.
    case literal = 3
    case prefixed
  }

  package enum Operation: Int8, CaseIterable, Sendable {
    case all = 2
    case read, write, create, delete, alter, describe, clusterAction, describeConfigs, alterConfigs, idempotentWrite
    case createTokens, describeTokens, twoPhaseCommit
  }

  package enum Permission: Int8, CaseIterable, Sendable {
    case deny = 2
    case allow
  }

  /// As a literal name, a host or a user's name: all of them.
  package static let wildcard: ExactText = "*"
  /// The only name that a cluster has.
  package static let clusterName = "kafka-cluster"
  /// The only type of principal that callers have.
  package static let userPrefix = "User:"
  /// The maximum length of a principal or a resource name: four times the longest name of a topic, and enough for a
  /// certificate's subject.
  package static let maximumNameBytes = 1024

  package var resourceType: ResourceType
  package var name: ExactText
  package var patternType: PatternType
  /// `User:alice`.
  package var principal: ExactText
  /// An IP address as it was written, or `*`.
  package var host: ExactText
  package var operation: Operation
  package var permission: Permission

  package init(
    _ permission: Permission, principal: String, host: String = "*", _ operation: Operation,
    on resourceType: ResourceType, _ name: String, _ patternType: PatternType = .literal
  ) {
    (self.permission, self.principal, self.host) = (permission, ExactText(principal), ExactText(host))
    (self.operation, self.resourceType) = (operation, resourceType)
    (self.name, self.patternType) = (ExactText(name), patternType)
  }

  /// Why it cannot be stored; nil if it can.
  package var problem: String? {
    if let problem = name.problem(as: "the resource's name", maximumBytes: Self.maximumNameBytes) { return problem }
    if let problem = principal.problem(as: "the principal", maximumBytes: Self.maximumNameBytes) { return problem }
    guard principal.text.utf8.contains(UInt8(ascii: ":")) else {
      return "principal \"\(principal)\" has no type: write \"\(Self.userPrefix)\(principal)\""
    }
    guard resourceType != .cluster || name.text == Self.clusterName else {
      return "the only name of a cluster resource is \"\(Self.clusterName)\""
    }
    // Kafka stores any host. A denial for a host name would then never apply.
    guard host == Self.wildcard || Self.address(of: host) != nil else {
      return
        "host \"\(host.text.prefix(64))\" is neither an IP address nor \"*\": names and ranges never match a client"
    }
    return nil
  }

  /// Whether it is about the resource of its type that has this name.
  package func covers(_ resource: ExactText) -> Bool {
    patternType == .literal
      ? name == resource || name == Self.wildcard : resource.text.utf8.starts(with: name.text.utf8)
  }

  /// One spelling for each address. A port that listens on IPv6 sees IPv4 clients as `::ffff:10.0.0.1`.
  package static func canonicalHost(_ address: SocketAddress) -> String? {
    let mapped = "::ffff:"
    return address.ipAddress.map { $0.hasPrefix(mapped) && $0.contains(".") ? String($0.dropFirst(mapped.count)) : $0 }
  }

  var canonicalHost: String { Self.address(of: host).flatMap(Self.canonicalHost) ?? host.text }

  private static func address(of host: ExactText) -> SocketAddress? {
    // The parser would stop at a NUL.
    host == wildcard || host.text.utf8.contains(0) ? nil : try? SocketAddress(ipAddress: host.text, port: 0)
  }
}

extension ACL: Comparable {
  /// By resource first, as Kafka's tools list them.
  package static func < (left: Self, right: Self) -> Bool {
    let resources = (
      (left.resourceType.rawValue, left.name, left.patternType.rawValue),
      (right.resourceType.rawValue, right.name, right.patternType.rawValue)
    )
    guard resources.0 == resources.1 else { return resources.0 < resources.1 }
    return (left.principal, left.host, left.operation.rawValue, left.permission.rawValue)
      < (right.principal, right.host, right.operation.rawValue, right.permission.rawValue)
  }
}

extension ACL: CustomStringConvertible {
  package var description: String {
    "\(permission) \(principal) from \(host) to \(operation) \(resourceType) \(patternType == .prefixed ? "prefix " : "")\(name)"
  }
}
