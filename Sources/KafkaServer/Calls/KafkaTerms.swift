import Authorization
import CommitLog
import KafkaProtocol

extension KafkaID {
  init(_ id: TopicID) { self.init(high: id.high, low: id.low) }
}

extension TopicID {
  init(_ id: KafkaID) { self.init(high: id.high, low: id.low) }
}

extension TopicSettings {
  /// How many replicas clients are told of at most; nil: all members.
  var listedReplicas: Int? {
    get { replicationFactor.map { Int(clamping: $0) } }
    set { replicationFactor = newValue.map { UInt64(clamping: $0) } }
  }
}

extension AuthorizedOperations {
  /// Every client may do these. The others are rights to topics here, or cannot be done over this protocol.
  static let onCluster: Self = [.describe, .describeConfigs, .idempotentWrite]
  /// All of them come with `consume` on the group's name.
  static let onGroup: Self = [.read, .describe, .delete]

  /// For a caller who may see the topic.
  static func onTopic(allows: (RequestKind) -> Bool) -> Self {
    var operations: Self = [.describe, .describeConfigs]
    if allows(.consume) { operations.insert(.read) }
    if allows(.produce) { operations.insert(.write) }
    if allows(.admin) { operations.formUnion([.create, .delete, .alter, .alterConfigs]) }
    return operations
  }
}
