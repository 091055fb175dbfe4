/// Announces partitions that a transaction is going to write to.
package struct AddPartitionsToTxnRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.addPartitionsToTxn

  package var transactionalID = ""
  package var producerID: Int64 = -1
  package var epoch: Int16 = -1
  package var topics: [TopicPartitions<Number<Int32>>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&transactionalID)
    try coder.code(&producerID)
    try coder.code(&epoch)
    try coder.code(&topics)
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var topics: [TopicPartitions<PartitionOutcome>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&topics)
    }
  }
}

/// Announces that a transaction is going to commit a group's offsets.
package struct AddOffsetsToTxnRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.addOffsetsToTxn

  package var transactionalID = ""
  package var producerID: Int64 = -1
  package var epoch: Int16 = -1
  package var group = ""

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&transactionalID)
    try coder.code(&producerID)
    try coder.code(&epoch)
    try coder.code(&group)
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
    }
  }
}

/// Makes a group's offsets part of a transaction.
package struct TxnOffsetCommitRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.txnOffsetCommit
  /// It needs no AddOffsetsToTxn before it (KIP-890).
  package static let firstVersionThatAddsGroup: Int16 = 5

  package var transactionalID = ""
  package var group = ""
  package var producerID: Int64 = -1
  package var epoch: Int16 = -1
  /// -1: the producer does not say for which member it commits.
  package var generation: Int32 = -1
  package var member = ""
  package var instance: String?
  package var topics: [TopicPartitions<Partition>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&transactionalID)
    try coder.code(&group)
    try coder.code(&producerID)
    try coder.code(&epoch)
    if coder.version >= 3 { try coder.code(&generation) }
    if coder.version >= 3 { try coder.code(&member) }
    if coder.version >= 3 { try coder.code(&instance) }
    try coder.code(&topics)
  }

  package struct Partition: Fields, Hashable, OffsetToCommit {
    package var index: Int32 = 0
    package var offset: Int64 = 0
    package var leaderEpoch: Int32 = -1
    package var metadata: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&offset)
      if coder.version >= 2 { try coder.code(&leaderEpoch) }
      try coder.code(&metadata)
    }
  }

  package typealias Response = AddPartitionsToTxnRequest.Response
}

/// Commits or aborts a transaction.
package struct EndTxnRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.endTxn
  /// Each transaction has an epoch of its own (KIP-890).
  package static let firstVersionThatRaisesEpoch: Int16 = 5

  package var transactionalID = ""
  package var producerID: Int64 = -1
  package var epoch: Int16 = -1
  package var commits = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&transactionalID)
    try coder.code(&producerID)
    try coder.code(&epoch)
    try coder.code(&commits)
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    /// For the next transaction.
    package var producerID: Int64 = -1
    package var epoch: Int16 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      guard coder.version >= EndTxnRequest.firstVersionThatRaisesEpoch else { return }
      try coder.code(&producerID)
      try coder.code(&epoch)
    }
  }
}

/// Asks for the idempotent producers of partitions.
package struct DescribeProducersRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeProducers

  package var topics: [TopicPartitions<Number<Int32>>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&topics)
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

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var producers: [Producer] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&producers)
    }
  }

  package struct Producer: Fields, Hashable {
    package var id: Int64 = -1
    package var epoch: Int32 = -1
    package var lastSequence: Int32 = -1
    private var lastTime: Int64 = -1
    private var coordinatorEpoch: Int32 = -1
    /// The first offset of its open transaction; -1: there is none.
    package var transactionStart: Int64 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&epoch)
      try coder.code(&lastSequence)
      try coder.code(&lastTime)
      try coder.code(&coordinatorEpoch)
      try coder.code(&transactionStart)
    }
  }
}

package struct DescribeTransactionsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeTransactions

  package var transactionalIDs: [Text] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&transactionalIDs)
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var transactions: [Transaction] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&transactions)
    }
  }

  package struct Transaction: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var transactionalID = ""
    package var state = ""
    package var timeoutMilliseconds: Int32 = 0
    package var startMilliseconds: Int64 = -1
    package var producerID: Int64 = -1
    package var epoch: Int16 = -1
    package var topics: [TopicPartitions<Number<Int32>>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&transactionalID)
      try coder.code(&state)
      try coder.code(&timeoutMilliseconds)
      try coder.code(&startMilliseconds)
      try coder.code(&producerID)
      try coder.code(&epoch)
      try coder.code(&topics)
    }
  }
}

package struct ListTransactionsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.listTransactions

  /// Empty: any, as for the producers.
  package var states: [Text] = []
  package var producerIDs: [Number<Int64>] = []
  /// A transaction must have run for longer than this, unless it is negative.
  package var durationMilliseconds: Int64 = -1
  /// A regular expression for whole transactional IDs; nil or empty: any.
  package var pattern: String?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&states)
    try coder.code(&producerIDs)
    if coder.version >= 1 { try coder.code(&durationMilliseconds) }
    if coder.version >= 2 { try coder.code(&pattern) }
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var unknownStates: [Text] = []
    package var transactions: [Transaction] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&unknownStates)
      try coder.code(&transactions)
    }
  }

  package struct Transaction: Fields, Hashable {
    package var transactionalID = ""
    package var producerID: Int64 = -1
    package var state = ""

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&transactionalID)
      try coder.code(&producerID)
      try coder.code(&state)
    }
  }
}
