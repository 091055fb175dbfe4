package import NIOCore

/// Acknowledges records of a share group, and acquires further ones (KIP-932).
package struct ShareFetchRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.shareFetch
  /// The epoch of a request that opens a share session.
  package static let openingEpoch: Int32 = 0
  /// The epoch of a request that closes its session.
  package static let closingEpoch: Int32 = -1
  /// From this version on, in ShareAcknowledge too, a consumer can renew its locks (KIP-1222).
  package static let firstVersionWithRenewal: Int16 = 2

  package var group: String?
  package var member: String?
  package var sessionEpoch = openingEpoch
  package var maximumWaitMilliseconds: Int32 = 0
  package var minimumBytes: Int32 = 0
  package var maximumBytes: Int32 = .max
  package var maximumRecords: Int32 = 0
  /// The number of records that the client would like in one acquired range.
  package var batchSize: Int32 = 0
  /// Whether `maximumRecords` is exact (`record_limit`), and not rounded up to the end of a batch (`batch_optimized`).
  package var limitsRecords = false
  /// Whether some acknowledgements renew locks. Such a request acquires nothing.
  package var renews = false
  /// The partitions that join the session, or that have acknowledgements.
  package var topics: [Topic<Partition>] = []
  /// The partitions that leave the session.
  package var forgotten: [Topic<Number<Int32>>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&member)
    try coder.code(&sessionEpoch)
    try coder.code(&maximumWaitMilliseconds)
    try coder.code(&minimumBytes)
    try coder.code(&maximumBytes)
    try coder.code(&maximumRecords)
    try coder.code(&batchSize)
    if coder.version >= Self.firstVersionWithRenewal {
      try coder.code(&limitsRecords)
      try coder.code(&renews)
    }
    try coder.code(&topics)
    try coder.code(&forgotten)
  }

  /// Partitions of a topic that is named by its ID.
  package struct Topic<Element: Fields & Hashable>: Fields, Hashable {
    package var id = KafkaID.none
    package var partitions: [Element] = []

    package init() {}
    package init(id: KafkaID, partitions: [Element]) { (self.id, self.partitions) = (id, partitions) }

    @_specialize(where Element == ShareFetchRequest.Partition, Coder == FieldReader)
    @_specialize(where Element == ShareFetchRequest.PartitionResult, Coder == FieldWriter)
    package mutating func code<Coder: FieldCoder>(with coder: inout Coder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&partitions)
    }
  }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    package var acknowledgements: [AcknowledgementBatch] = []

    package init() {}

    package init(index: Int32, acknowledgements: [AcknowledgementBatch] = []) {
      (self.index, self.acknowledgements) = (index, acknowledgements)
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&acknowledgements)
    }
  }

  package enum AcknowledgeType: UInt8, Sendable {
    /// The client has found no record at an offset that it acquired.
    case gap = 0
    case accept = 1
    case release = 2
    case reject = 3
    case renew = 4
  }

  package struct AcknowledgementBatch: Fields, Hashable {
    package var firstOffset: Int64 = 0
    package var lastOffset: Int64 = 0
    /// One ``AcknowledgeType`` for all offsets, or one for each. Kafka's list of int8 has the same encoding as bytes.
    package var types = ByteBuffer()

    package init() {}

    package init(_ offsets: ClosedRange<Int64>, _ types: [AcknowledgeType]) {
      (firstOffset, lastOffset) = (offsets.lowerBound, offsets.upperBound)
      self.types = ByteBuffer(bytes: types.map(\.rawValue))
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&firstOffset)
      try coder.code(&lastOffset)
      try coder.code(&types)
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var lockMilliseconds: Int32 = 0
    package var topics: [Topic<PartitionResult>] = []
    /// The endpoints of the leaders that the errors name.
    package var endpoints: [MetadataRequest.Broker] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&lockMilliseconds)
      try coder.code(&topics)
      try coder.code(&endpoints)
    }
  }

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var acknowledgeError = KafkaErrorCode.none
    package var acknowledgeMessage: String?
    package var currentLeader = FetchRequest.Leader()
    /// Whole batches. The client skips the records that are not in `acquired`.
    package var records = RecordBytes([])
    /// The ranges must ascend: Java's client merges them with the records in one pass.
    package var acquired: [AcquiredRecords] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&message)
      try acknowledgeError.code(with: &coder)
      try coder.code(&acknowledgeMessage)
      try coder.code(&currentLeader)
      try coder.code(&records)
      try coder.code(&acquired)
    }
  }

  package struct AcquiredRecords: Fields, Hashable {
    package var firstOffset: Int64 = 0
    package var lastOffset: Int64 = 0
    /// The first delivery has 1.
    package var deliveryCount: Int16 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&firstOffset)
      try coder.code(&lastOffset)
      try coder.code(&deliveryCount)
    }
  }
}

/// Acknowledges records of a share group, in the session that a ``ShareFetchRequest`` has opened.
package struct ShareAcknowledgeRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.shareAcknowledge

  package var group: String?
  package var member: String?
  package var sessionEpoch: Int32 = 0
  /// Whether some acknowledgements renew locks.
  package var renews = false
  package var topics: [ShareFetchRequest.Topic<ShareFetchRequest.Partition>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&member)
    try coder.code(&sessionEpoch)
    if coder.version >= ShareFetchRequest.firstVersionWithRenewal { try coder.code(&renews) }
    try coder.code(&topics)
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var lockMilliseconds: Int32 = 0
    package var topics: [ShareFetchRequest.Topic<PartitionResult>] = []
    /// The endpoints of the leaders that the errors name.
    package var endpoints: [MetadataRequest.Broker] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      if coder.version >= ShareFetchRequest.firstVersionWithRenewal { try coder.code(&lockMilliseconds) }
      try coder.code(&topics)
      try coder.code(&endpoints)
    }
  }

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var currentLeader = FetchRequest.Leader()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&currentLeader)
    }
  }
}
