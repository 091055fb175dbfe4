/// Asks for the state of the Raft group: its leader, its members, and how far each one is.
package struct DescribeQuorumRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeQuorum
  /// Kafka's name for the log of its controllers, which has one partition.
  package static let topic = "__cluster_metadata"

  package var topics: [TopicPartitions<Partition>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&topics) }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&index) }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var topics: [TopicPartitions<PartitionResult>] = []
    package var nodes: [Node] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      if coder.version >= 2 { try coder.code(&message) }
      try coder.code(&topics)
      if coder.version >= 2 { try coder.code(&nodes) }
    }
  }

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var leader: Int32 = -1
    package var leaderEpoch: Int32 = -1
    package var highWatermark: Int64 = -1
    package var voters: [ReplicaState] = []
    package var observers: [ReplicaState] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      if coder.version >= 2 { try coder.code(&message) }
      try coder.code(&leader)
      try coder.code(&leaderEpoch)
      try coder.code(&highWatermark)
      try coder.code(&voters)
      try coder.code(&observers)
    }
  }

  package struct ReplicaState: Fields, Hashable {
    package var id: Int32 = 0
    package var directoryID = KafkaID.none
    package var endOffset: Int64 = -1
    /// -1: unknown.
    private var lastFetchMilliseconds: Int64 = -1
    private var lastCaughtUpMilliseconds: Int64 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      if coder.version >= 2 { try coder.code(&directoryID) }
      try coder.code(&endOffset)
      guard coder.version >= 1 else { return }
      try coder.code(&lastFetchMilliseconds)
      try coder.code(&lastCaughtUpMilliseconds)
    }
  }

  package struct Node: Fields, Hashable {
    package var id: Int32 = 0
    package var listeners: [Listener] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&listeners)
    }
  }

  package struct Listener: Fields, Hashable {
    package var name = ""
    package var host = ""
    package var port: UInt16 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&host)
      try coder.code(&port)
    }
  }
}
