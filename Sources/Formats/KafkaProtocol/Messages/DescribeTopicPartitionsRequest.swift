/// Asks for the partitions of topics, a page at a time (KIP-966).
package struct DescribeTopicPartitionsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeTopicPartitions

  /// Empty: all of them.
  package var topics: [Topic] = []
  package var partitionLimit: Int32 = 2000
  package var cursor: Cursor?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&topics)
    try coder.code(&partitionLimit)
    try coder.code(nullable: &cursor)
  }

  package struct Topic: Fields, Hashable {
    package var name = ""

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
    }
  }

  /// The first partition of a page.
  package struct Cursor: Fields, Hashable {
    package var topic = ""
    package var index: Int32 = 0

    package init() {}

    package init(topic: String, index: Int32) {
      self.topic = topic
      self.index = index
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&topic)
      try coder.code(&index)
    }
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var topics: [TopicResult] = []
    /// nil: this is the last page.
    package var next: Cursor?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&topics)
      try coder.code(nullable: &next)
    }
  }

  package struct TopicResult: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var name: String?
    package var id = KafkaID.none
    package var isInternal = false
    package var partitions: [PartitionResult] = []
    package var operations = AuthorizedOperations.omitted

    package init() {}

    package init(name: String, error: KafkaErrorCode = .none) {
      self.name = name
      self.error = error
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&name)
      try coder.code(&id)
      try coder.code(&isInternal)
      try coder.code(&partitions)
      try coder.code(&operations.rawValue)
    }
  }

  package struct PartitionResult: Fields, Hashable {
    private var error = KafkaErrorCode.none
    package var index: Int32 = 0
    /// -1: none for now.
    package var leader: Int32 = -1
    package var leaderEpoch: Int32 = -1
    package var replicas: [Number<Int32>] = []
    package var inSyncReplicas: [Number<Int32>] = []
    /// The protocol lets these two be null, but Java's client fails on that.
    private var eligibleLeaders: [Number<Int32>]? = []
    private var lastEligibleLeaders: [Number<Int32>]? = []
    package var offlineReplicas: [Number<Int32>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&index)
      try coder.code(&leader)
      try coder.code(&leaderEpoch)
      try coder.code(&replicas)
      try coder.code(&inSyncReplicas)
      try coder.code(&eligibleLeaders)
      try coder.code(&lastEligibleLeaders)
      try coder.code(&offlineReplicas)
    }
  }
}
