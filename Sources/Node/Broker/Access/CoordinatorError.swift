import LogFormat
package import ReplicatedState

/// Why the coordinator of groups and transactions did not do something.
package enum CoordinatorError: Sendable {
  /// This node does not lead. It comes with what a write would be told.
  indirect case notCoordinator(BrokerError)
  /// This node leads, but may not know all groups yet. It comes with what a write would be told.
  indirect case loading(BrokerError)
  /// Kafka has a code for each kind of resource, and a plain denial means a topic.
  indirect case groupDenied(BrokerError)
  indirect case transactionalIDDenied(BrokerError)

  case emptyGroupName
  /// A group exists whose name Unicode takes for the same text, and the tables cannot hold both.
  case groupSpelledOtherwise
  case groupNotFound
  case groupNotEmpty
  case subscribedToTopic
  /// The group's team has used up its share, or the change does not fit into an entry; the text says which.
  case overQuota(String)

  /// The group could not be stored, or its team's members have used up their share of memory. Both pass.
  case unavailable
  case invalidSessionTimeout
  /// The group's members do not all know the assignor of the one that wants to join.
  case inconsistentProtocol

  case unknownMember
  case fencedInstance
  case illegalGeneration
  case staleEpoch
  case rebalanceInProgress

  case noSuchPartition(Int, topic: TopicName)
  case offsetTooLarge(UInt64)
  case metadataTooLarge
  /// An open transaction is about to move the offset.
  case unstableOffset

  case emptyTransactionalID
  /// The caller has no right at all to the ID.
  case transactionalIDHidden
  case transactionalIDNotFound
  case topicWithoutTransactions
  /// Another partition of the request was refused.
  case notAttempted
}

extension CoordinatorError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .notCoordinator(let cause), .loading(let cause), .groupDenied(let cause), .transactionalIDDenied(let cause):
      cause.description
    case .emptyGroupName: "the group's name is empty"
    case .groupSpelledOtherwise:
      "another group's name differs from this one only in its Unicode normalization: use that spelling, or another name"
    case .groupNotFound: "there is no such group"
    case .groupNotEmpty: "the group has active members, which would undo this: stop them first"
    case .subscribedToTopic: "a member of the group subscribes to the topic: stop it first"
    case .overQuota(let reason): reason
    case .unavailable: "the group cannot take members at the moment, and the leader's log says why"
    case .invalidSessionTimeout: "the session timeout must be from 1 second to 30 minutes"
    case .inconsistentProtocol:
      "not all members of the group are consumers that offer the assignor \"range\": add it to their "
        + "partition.assignment.strategy, or use another group"
    case .unknownMember: "the group has no such member: join it again"
    case .fencedInstance: "another process has joined the group with this instance ID; this one must stop"
    case .illegalGeneration: "the member's generation is over: join the group again"
    case .staleEpoch: "the member's epoch is older than its assignment: try again after the next heartbeat"
    case .rebalanceInProgress: "the group is rebalancing: join it again"
    case .noSuchPartition(let index, let topic): "there is no partition \(index) of a topic \"\(topic)\""
    case .offsetTooLarge(let offset): "offset \(offset) is beyond 2^63 - 1"
    case .metadataTooLarge: "the offset's metadata is too large"
    case .unstableOffset: "an open transaction commits this offset; try again"
    case .emptyTransactionalID: "the transactional ID is empty"
    case .transactionalIDHidden: "the caller has no right to this transactional ID"
    case .transactionalIDNotFound: "there is no such transactional ID"
    case .topicWithoutTransactions: "topic \"\(TopicName.log)\" does not support transactions; use another topic"
    case .notAttempted: "another partition of the request was refused"
    }
  }
}
