package import ReplicatedState

extension TopicSettings {
  /// How many replicas clients are told of at most; nil: all members.
  package var listedReplicas: Int? {
    get { replicationFactor.map { Int(clamping: $0) } }
    set { replicationFactor = newValue.map { UInt64(clamping: $0) } }
  }
}
