/// The names of Kafka's internal topics. Tools would take a client's records in them for the cluster's offsets or
/// transactions, so nobody can create or write one. One that an earlier release has created can be read and deleted.
package enum ReservedTopic: String, Sendable, CustomStringConvertible {
  case offsets = "__consumer_offsets"
  case transactions = "__transaction_state"
  case shareGroups = "__share_group_state"
  case metadata = "__cluster_metadata"

  /// Every append asks, so other names are told apart by their first byte.
  package init?(_ name: String) {
    guard name.utf8.first == UInt8(ascii: "_") else { return nil }
    self.init(rawValue: name)
  }

  static func refuse(_ name: String) throws(BrokerError) {
    if let reserved = Self(name) { throw .reservedTopic(reserved) }
  }

  package var description: String {
    "\"\(rawValue)\" is the name of an internal topic of Kafka, which clients can neither create nor write: "
      + "use another name"
  }
}
