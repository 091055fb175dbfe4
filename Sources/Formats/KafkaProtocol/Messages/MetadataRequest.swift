/// Asks for the servers, for topics and for who leads their partitions.
package struct MetadataRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.metadata

  /// nil: all of them.
  package var topics: [Topic]?
  package var createsTopics = true
  package var includesClusterOperations = false
  package var includesTopicOperations = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version == 0 {
      // It has no null; none stand for all.
      var named = topics ?? []
      try coder.code(&named)
      topics = named.isEmpty ? nil : named
    } else {
      try coder.code(&topics)
    }
    if coder.version >= 4 { try coder.code(&createsTopics) }
    if 8...10 ~= coder.version { try coder.code(&includesClusterOperations) }
    if coder.version >= 8 { try coder.code(&includesTopicOperations) }
  }

  package struct Topic: Fields, Hashable {
    package var id = KafkaID.none
    /// nil from version 12 on: the ID names it.
    package var name: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 10 {
        try coder.code(&id)
        return try coder.code(&name)
      }
      var text = name ?? ""
      try coder.code(&text)
      name = text
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var brokers: [Broker] = []
    package var clusterID: String?
    /// Who takes changes of topics; -1: nobody for now.
    package var controller: Int32 = -1
    package var topics: [TopicResult] = []
    package var clusterOperations = AuthorizedOperations.omitted

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 3 { try coder.code(&throttleMilliseconds) }
      try coder.code(&brokers)
      if coder.version >= 2 { try coder.code(&clusterID) }
      if coder.version >= 1 { try coder.code(&controller) }
      try coder.code(&topics)
      if 8...10 ~= coder.version { try coder.code(&clusterOperations.rawValue) }
    }
  }

  package struct Broker: Fields, Hashable {
    package var id: Int32 = 0
    package var host = ""
    package var port: Int32 = 0
    package var rack: String?

    package init() {}

    package init(id: Int32, host: String, port: Int32, rack: String? = nil) {
      (self.id, self.host, self.port, self.rack) = (id, host, port, rack)
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&host)
      try coder.code(&port)
      if coder.version >= 1 { try coder.code(&rack) }
    }
  }

  package struct TopicResult: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var name: String? = ""
    package var id = KafkaID.none
    package var isInternal = false
    package var partitions: [PartitionResult] = []
    package var operations = AuthorizedOperations.omitted

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      if coder.version >= 12 {
        try coder.code(&name)
      } else {
        var text = name ?? ""
        try coder.code(&text)
        name = text
      }
      if coder.version >= 10 { try coder.code(&id) }
      if coder.version >= 1 { try coder.code(&isInternal) }
      try coder.code(&partitions)
      if coder.version >= 8 { try coder.code(&operations.rawValue) }
    }
  }

  package struct PartitionResult: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var index: Int32 = 0
    /// -1: none for now.
    package var leader: Int32 = -1
    package var leaderEpoch: Int32 = -1
    package var replicas: [Number<Int32>] = []
    package var inSyncReplicas: [Number<Int32>] = []
    package var offlineReplicas: [Number<Int32>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&index)
      try coder.code(&leader)
      if coder.version >= 7 { try coder.code(&leaderEpoch) }
      try coder.code(&replicas)
      try coder.code(&inSyncReplicas)
      if coder.version >= 5 { try coder.code(&offlineReplicas) }
    }
  }
}

/// Asks for the servers alone.
package struct DescribeClusterRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeCluster

  package var includesOperations = false
  package var endpointType = Self.brokers
  package var includesFenced = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&includesOperations)
    if coder.version >= 1 { try coder.code(&endpointType) }
    if coder.version >= 2 { try coder.code(&includesFenced) }
  }

  /// The other type is that of Kafka's controllers.
  package static let brokers: Int8 = 1
  package static let controllers: Int8 = 2

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    private var endpointType = DescribeClusterRequest.brokers
    package var clusterID = ""
    package var controller: Int32 = -1
    package var brokers: [Broker] = []
    package var operations = AuthorizedOperations.omitted

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      if coder.version >= 1 { try coder.code(&endpointType) }
      try coder.code(&clusterID)
      try coder.code(&controller)
      try coder.code(&brokers)
      try coder.code(&operations.rawValue)
    }
  }

  package struct Broker: Fields, Hashable {
    package var id: Int32 = 0
    package var host = ""
    package var port: Int32 = 0
    package var rack: String?
    package var isFenced = false

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&host)
      try coder.code(&port)
      try coder.code(&rack)
      if coder.version >= 2 { try coder.code(&isFenced) }
    }
  }
}
