/// Appends record batches to partitions.
package struct ProduceRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.produce
  /// Clients of earlier ones do not know TRANSACTION_ABORTABLE (KIP-890).
  package static let firstVersionWithAbortableErrors: Int16 = 11
  /// A transactional batch adds its partition to the transaction (KIP-890).
  package static let firstVersionThatAddsPartitions: Int16 = 12
  /// Earlier ones have messages of format 1.
  package static let firstVersionWithBatches: Int16 = 3
  package static let firstVersionWithZstd: Int16 = 7

  package var transactionalID: String?
  /// How many copies there are to be before the answer: 0 wants no answer at all, -1 waits for a quorum.
  package var acks: Int16 = -1
  package var timeoutMilliseconds: Int32 = 0
  package var topics: [Topic] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 3 { try coder.code(&transactionalID) }
    try coder.code(&acks)
    try coder.code(&timeoutMilliseconds)
    try coder.code(&topics)
  }

  package typealias Topic = TopicPartitions<Partition>

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    package var records = RecordBytes()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&records)
    }
  }

  package struct Response: Fields, Hashable {
    package var topics: [TopicResult] = []
    package var throttleMilliseconds: Int32 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&topics)
      try coder.code(&throttleMilliseconds)
    }
  }

  package typealias TopicResult = TopicPartitions<PartitionResult>

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    /// The offset of the first record, or -1 on error.
    package var baseOffset: Int64 = -1
    /// The timestamp that clients should use for the records instead of their own, or -1 if there is none.
    package var appendTime: Int64 = -1
    /// The partition's start offset, or -1 on error.
    package var startOffset: Int64 = -1
    package var recordErrors: [RecordError] = []
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&baseOffset)
      try coder.code(&appendTime)
      if coder.version >= 5 { try coder.code(&startOffset) }
      if coder.version >= 8 {
        try coder.code(&recordErrors)
        try coder.code(&message)
      }
    }
  }

  /// A record for which its whole batch was refused.
  package struct RecordError: Fields, Hashable {
    package var index: Int32 = 0
    private var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&message)
    }
  }
}
