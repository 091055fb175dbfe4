/// The result for one partition, with an error message.
package struct ExplainedPartition: Fields, Hashable, ExplainedResult {
  package var index: Int32 = 0
  package var error = KafkaErrorCode.none
  package var message: String?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&index)
    try error.code(with: &coder)
    try coder.code(&message)
  }
}

/// Asks to move partitions to other brokers.
package struct AlterPartitionReassignmentsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.alterPartitionReassignments

  private var timeoutMilliseconds: Int32 = 0
  package var allowsReplicationFactorChange = true
  package var topics: [TopicPartitions<Partition>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&timeoutMilliseconds)
    if coder.version >= 1 { try coder.code(&allowsReplicationFactorChange) }
    try coder.code(&topics)
  }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    /// nil: cancel the reassignment in progress.
    package var replicas: [Number<Int32>]?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&replicas)
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var allowsReplicationFactorChange = true
    package var error = KafkaErrorCode.none
    package var message: String?
    package var topics: [TopicPartitions<ExplainedPartition>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      if coder.version >= 1 { try coder.code(&allowsReplicationFactorChange) }
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&topics)
    }
  }
}

/// Asks which partitions are moving.
package struct ListPartitionReassignmentsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.listPartitionReassignments

  private var timeoutMilliseconds: Int32 = 0
  /// nil: all of them.
  package var topics: [TopicPartitions<Number<Int32>>]?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&timeoutMilliseconds)
    try coder.code(&topics)
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    /// Always empty, so the layout of a moving partition is not needed.
    private var topics: [TopicPartitions<Number<Int32>>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&topics)
    }
  }
}

/// Asks to elect the leaders of partitions.
package struct ElectLeadersRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.electLeaders

  private var electionType: Int8 = 0
  /// nil: all partitions that need it.
  package var topics: [TopicPartitions<Number<Int32>>]?
  private var timeoutMilliseconds: Int32 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 1 { try coder.code(&electionType) }
    try coder.code(&topics)
    try coder.code(&timeoutMilliseconds)
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var topics: [TopicPartitions<ExplainedPartition>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      if coder.version >= 1 { try error.code(with: &coder) }
      try coder.code(&topics)
    }
  }
}

/// Asks a broker how much disk space its partitions use.
package struct DescribeLogDirsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeLogDirs

  /// nil: all of them.
  package var topics: [TopicPartitions<Number<Int32>>]?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&topics) }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var directories: [LogDirectory] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      if coder.version >= 3 { try error.code(with: &coder) }
      try coder.code(&directories)
    }
  }

  package struct LogDirectory: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var path = ""
    package var topics: [TopicPartitions<Partition>] = []
    /// The file system's total and usable disk space, or -1 if unknown.
    package var totalBytes: Int64 = -1
    package var usableBytes: Int64 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&path)
      try coder.code(&topics)
      guard coder.version >= 4 else { return }
      try coder.code(&totalBytes)
      try coder.code(&usableBytes)
    }
  }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    package var bytes: Int64 = 0
    private var offsetLag: Int64 = 0
    private var isFuture = false

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&bytes)
      try coder.code(&offsetLag)
      try coder.code(&isFuture)
    }
  }
}
