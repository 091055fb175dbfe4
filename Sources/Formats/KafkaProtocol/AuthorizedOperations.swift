/// The operations that a client may perform on a topic, a group or the cluster (KIP-430). Each bit's position is the
/// operation's code in Kafka's ACLs.
package struct AuthorizedOperations: OptionSet, Hashable, Sendable {
  package var rawValue: Int32

  package init(rawValue: Int32) { self.rawValue = rawValue }

  package static let read = Self(rawValue: 1 << 3)
  package static let write = Self(rawValue: 1 << 4)
  package static let create = Self(rawValue: 1 << 5)
  package static let delete = Self(rawValue: 1 << 6)
  package static let alter = Self(rawValue: 1 << 7)
  package static let describe = Self(rawValue: 1 << 8)
  package static let describeConfigs = Self(rawValue: 1 << 10)
  package static let alterConfigs = Self(rawValue: 1 << 11)
  package static let idempotentWrite = Self(rawValue: 1 << 12)
  /// The request did not ask for them.
  package static let omitted = Self(rawValue: .min)
}
