import LogFormat

/// The clients that a quota is for: a user, a client ID, both, or an IP address.
package struct QuotaEntity: PageKey {
  package enum Name: Hashable, Comparable, Sendable {
    /// The entity does not have this part.
    case absent
    /// Each that has no quota of its own.
    case byDefault
    case named(ExactText)
  }

  package var user: Name
  package var clientID: Name
  package var ip: Name

  package init(user: Name = .absent, clientID: Name = .absent, ip: Name = .absent) {
    (self.user, self.clientID, self.ip) = (user, clientID, ip)
  }

  /// nil if a type is unknown, or is there twice.
  ///
  /// - Parameter parts: by Kafka's names; one without a name is the default.
  package init?(parts: [(type: String, name: String?)]) {
    self.init()
    for (type, name) in parts {
      guard let path = Self.path(ofType: type), self[keyPath: path] == .absent else { return nil }
      self[keyPath: path] = name.map { .named(ExactText($0)) } ?? .byDefault
    }
  }

  /// nil if Kafka has no such type.
  package static func path(ofType type: String) -> WritableKeyPath<QuotaEntity, Name>? {
    switch type {
    case "user": \.user
    case "client-id": \.clientID
    case "ip": \.ip
    default: nil
    }
  }

  /// Its parts, by Kafka's names for them.
  package var parts: [(type: String, name: Name)] {
    [("user", user), ("client-id", clientID), ("ip", ip)].filter { $0.1 != .absent }
  }

  /// Why no quota can be stored for it; nil if one can.
  package var problem: String? {
    guard !parts.isEmpty else { return "the entity is empty: name a user, a client-id or an ip" }
    guard ip == .absent || parts.count == 1 else { return "an ip cannot be combined with a user or a client-id" }
    for case (let type, .named(let name)) in parts {
      if let problem = name.problem(as: "the \(type)", maximumBytes: ACL.maximumNameBytes) { return problem }
    }
    return nil
  }
}

extension QuotaEntity: Comparable, CustomStringConvertible {
  package static func < (left: Self, right: Self) -> Bool {
    (left.user, left.clientID, left.ip) < (right.user, right.clientID, right.ip)
  }

  package var description: String {
    parts.map { type, name in
      if case .named(let name) = name { "\(type) \(name)" } else { "the default \(type)" }
    }.joined(separator: " with ")
  }
}

/// The quantity that a quota limits. Only the two byte rates have an effect; the others are kept for the tools that set
/// them.
package enum QuotaKey: UInt8, CaseIterable, Sendable {
  case producerByteRate = 1
  case consumerByteRate, requestPercentage, controllerMutationRate, connectionCreationRate

  package init?(name: String) {
    guard let key = Self.allCases.first(where: { $0.name == name }) else { return nil }
    self = key
  }

  /// As Kafka calls it.
  package var name: String {
    switch self {
    case .producerByteRate: "producer_byte_rate"
    case .consumerByteRate: "consumer_byte_rate"
    case .requestPercentage: "request_percentage"
    case .controllerMutationRate: "controller_mutation_rate"
    case .connectionCreationRate: "connection_creation_rate"
    }
  }

  /// - Parameter value: nil: the quota is removed.
  /// - Returns: why that cannot be stored; nil if it can.
  func problem(with value: Double?, for entity: QuotaEntity) -> String? {
    guard (self == .connectionCreationRate) == (entity.ip != .absent) else { return "\(name) is no quota of \(entity)" }
    guard let value else { return nil }
    guard value.isFinite, value > 0 else { return "\(name) must be greater than 0, not \(value)" }
    let isWhole = self != .requestPercentage && self != .controllerMutationRate
    return isWhole && (value != value.rounded() || value > Double(Int64.max))
      ? "\(name) must be a whole number of at most 63 bits, not \(value)" : nil
  }
}
