/// Reads record batches of partitions.
package struct FetchRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.fetch
  /// Earlier ones get messages of format 1.
  package static let firstVersionWithBatches: Int16 = 4
  /// Earlier ones name topics by their names (KIP-516).
  package static let firstVersionWithTopicIDs: Int16 = 13
  /// From this one on, an error may say where the leader is (KIP-951).
  package static let firstVersionWithEndpoints: Int16 = 16
  /// From here on an answer can send a consumer to another replica.
  package static let firstVersionWithRack: Int16 = 11
  /// The session epoch of a request that asks for a new session (KIP-227).
  package static let openingEpoch: Int32 = 0
  /// The session epoch of a request that wants no session.
  package static let closingEpoch: Int32 = -1

  /// The ID of the replicating broker, or -1 for a client.
  package var replica: Int32 = -1
  package var maximumWaitMilliseconds: Int32 = 0
  package var minimumBytes: Int32 = 0
  package var maximumBytes: Int32 = .max
  /// Whether to leave out what open and aborted transactions wrote.
  package var readsCommitted = false
  /// 0: the client has no session.
  package var sessionID: Int32 = 0
  package var sessionEpoch = closingEpoch
  package var topics: [Topic] = []
  /// The partitions that leave the session.
  package var forgotten: [ForgottenTopic] = []
  /// Where the client is, to be sent to a server near it.
  package var rack = ""

  package init() {}

  /// Whether it names all its partitions, and not only those that have changed since the last request of its session.
  package var isFull: Bool { sessionEpoch == Self.openingEpoch || sessionEpoch == Self.closingEpoch }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    // Later it is a tagged field, which no client sends.
    if coder.version < 15 { try coder.code(&replica) }
    try coder.code(&maximumWaitMilliseconds)
    try coder.code(&minimumBytes)
    if coder.version >= 3 { try coder.code(&maximumBytes) }
    if coder.version >= 4 { try coder.code(&readsCommitted) }
    if coder.version >= 7 {
      try coder.code(&sessionID)
      try coder.code(&sessionEpoch)
    }
    try coder.code(&topics)
    if coder.version >= 7 { try coder.code(&forgotten) }
    if coder.version >= Self.firstVersionWithRack { try coder.code(&rack) }
  }

  /// Partitions of a topic. The message has its name or its ID, depending on the version.
  package struct Partitions<Element: Fields & Hashable>: Fields, Hashable {
    package var name = ""
    package var id = KafkaID.none
    package var partitions: [Element] = []

    package init() {}

    package init(name: String, id: KafkaID = .none, partitions: [Element] = []) {
      self.name = name
      self.id = id
      self.partitions = partitions
    }

    package init(_ topic: TopicPartitions<Element>) { (name, partitions) = (topic.name, topic.partitions) }

    /// A server runs these two for every partition of every request of a client without sessions.
    @_specialize(where Element == FetchRequest.Partition, Coder == FieldReader)
    @_specialize(where Element == FetchRequest.PartitionResult, Coder == FieldWriter)
    package mutating func code<Coder: FieldCoder>(with coder: inout Coder) throws(MalformedFields) {
      if coder.version < FetchRequest.firstVersionWithTopicIDs { try coder.code(&name) } else { try coder.code(&id) }
      try coder.code(&partitions)
      try coder.checkTopic(named: name, partitionCount: partitions.count)
    }

    /// Maps each partition to its result, keeping the order.
    package func map(_ result: (Element) -> PartitionResult) -> TopicResult {
      .with { ($0.name, $0.id, $0.partitions) = (name, id, partitions.map(result)) }
    }
  }

  package typealias Topic = Partitions<Partition>

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    /// The leader that the client knows of; -1: any.
    package var leaderEpoch: Int32 = -1
    package var offset: Int64 = 0
    private var lastFetchedEpoch: Int32 = -1
    private var replicaStart: Int64 = -1
    package var maximumBytes: Int32 = .max

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      if coder.version >= 9 { try coder.code(&leaderEpoch) }
      try coder.code(&offset)
      if coder.version >= 12 { try coder.code(&lastFetchedEpoch) }
      if coder.version >= 5 { try coder.code(&replicaStart) }
      try coder.code(&maximumBytes)
    }
  }

  package typealias ForgottenTopic = Partitions<Number<Int32>>

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    /// 0: the client has no session, so its next request has to name all its partitions.
    package var sessionID: Int32 = 0
    package var topics: [TopicResult] = []
    /// The endpoints of the leaders that the errors name.
    package var endpoints: [MetadataRequest.Broker] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      if coder.version >= 7 {
        try error.code(with: &coder)
        try coder.code(&sessionID)
      }
      try coder.code(&topics)
    }

    package mutating func codeTags(with coder: inout some FieldCoder) throws(MalformedFields) {
      guard coder.version >= FetchRequest.firstVersionWithEndpoints else { return try coder.codeTags() }
      var list = endpoints.isEmpty ? nil : Endpoints(brokers: endpoints)
      try coder.codeTags(&list, tag: 0)
      endpoints = list?.brokers ?? []
    }
  }

  private struct Endpoints: Fields {
    static var isScalar: Bool { true }
    var brokers: [MetadataRequest.Broker] = []

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&brokers) }
  }

  package struct Leader: Fields, Hashable {
    package var id: Int32 = -1
    package var epoch: Int32 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&epoch)
    }
  }

  package typealias TopicResult = Partitions<PartitionResult>

  package struct PartitionResult: Fields, Hashable {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    /// Where what can be read ends; -1 with an error.
    package var highWatermark: Int64 = -1
    /// The same without what open transactions wrote.
    package var lastStableOffset: Int64 = -1
    package var startOffset: Int64 = -1
    package var abortedTransactions: [AbortedTransaction]?
    /// Where the client is to read instead; -1: here.
    package var preferredReplica: Int32 = -1
    package var records = RecordBytes([])
    /// With an error that sends the client to look for it.
    package var currentLeader: Leader?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&highWatermark)
      if coder.version >= 4 { try coder.code(&lastStableOffset) }
      if coder.version >= 5 { try coder.code(&startOffset) }
      if coder.version >= 4 { try coder.code(&abortedTransactions) }
      if coder.version >= 11 { try coder.code(&preferredReplica) }
      try coder.code(&records)
    }

    package mutating func codeTags(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.codeTags(&currentLeader, tag: 1)
    }
  }

  package struct AbortedTransaction: Fields, Hashable {
    package var producer: Int64 = 0
    package var firstOffset: Int64 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&producer)
      try coder.code(&firstOffset)
    }
  }
}
