/// Finds the offset of a time, or an end of a partition.
package struct ListOffsetsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.listOffsets
  package static let firstVersionWithNewest: Int16 = 7

  /// Asked for in place of a time.
  package static let latest: Int64 = -1
  package static let earliest: Int64 = -2
  /// The record with the largest timestamp.
  package static let newest: Int64 = -3
  /// The first offset from which on all records are on the broker's disk (KIP-405).
  package static let earliestLocal: Int64 = -4
  /// The last offset in object storage (KIP-1005).
  package static let latestTiered: Int64 = -5
  /// The first offset that has yet to go to object storage (KIP-1023).
  package static let earliestPendingUpload: Int64 = -6

  /// The first version that can ask for this time, or for what stands in its place.
  package static func firstVersion(with time: Int64) -> Int16 {
    switch time {
    case newest: firstVersionWithNewest
    case earliestLocal: 8
    case latestTiered: 9
    case earliestPendingUpload: 11
    default: api.versions.lowerBound
    }
  }

  package var replica: Int32 = -1
  package var readsCommitted = false
  package var topics: [Topic] = []
  /// A lookup in object storage may take this long; 0 leaves that to the broker.
  private var timeoutMilliseconds: Int32 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&replica)
    if coder.version >= 2 { try coder.code(&readsCommitted) }
    try coder.code(&topics)
    if coder.version >= 10 { try coder.code(&timeoutMilliseconds) }
  }

  package typealias Topic = TopicPartitions<Partition>

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    private var leaderEpoch: Int32 = -1
    /// In milliseconds, or ``latest`` or ``earliest``.
    package var time: Int64 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      if coder.version >= 4 { try coder.code(&leaderEpoch) }
      try coder.code(&time)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var topics: [TopicResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 2 { try coder.code(&throttleMilliseconds) }
      try coder.code(&topics)
    }
  }

  package typealias TopicResult = TopicPartitions<PartitionResult>

  package struct PartitionResult: Fields, Hashable {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    /// The timestamp of the record that was found, or -1 for either end of the partition.
    package var time: Int64 = -1
    /// -1: there is no record of that time or later.
    package var offset: Int64 = -1
    package var leaderEpoch: Int32 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&time)
      try coder.code(&offset)
      if coder.version >= 4 { try coder.code(&leaderEpoch) }
    }
  }
}

/// Asks after a change of leader whether records that a consumer has read were cut off (KIP-320).
package struct OffsetForLeaderEpochRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.offsetForLeaderEpoch

  private var replica: Int32 = -1
  package var topics: [TopicPartitions<Partition>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 3 { try coder.code(&replica) }
    try coder.code(&topics)
  }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    private var currentLeaderEpoch: Int32 = -1
    /// The leader epoch of the last record that the consumer has read.
    package var leaderEpoch: Int32 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&currentLeaderEpoch)
      try coder.code(&leaderEpoch)
    }
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var topics: [TopicPartitions<PartitionResult>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&topics)
    }
  }

  package struct PartitionResult: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var index: Int32 = 0
    package var leaderEpoch: Int32 = -1
    package var endOffset: Int64 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&index)
      try coder.code(&leaderEpoch)
      try coder.code(&endOffset)
    }
  }
}
