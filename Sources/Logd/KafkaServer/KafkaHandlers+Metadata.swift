import Authorization
import CommitLog
import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  /// Libraries by the names that they give themselves. librdkafka, which must not lose a broker (see ``KafkaCluster/brokers``), goes by the
  /// name of whatever wraps it.
  private static let takersOfLiveBrokers: Set<String> = ["apache-kafka-java", "kafka-python"]

  /// - Parameter request: nil if it is malformed, which is no reason to refuse the answer.
  func listVersions(_ request: ApiVersionsRequest?, _ call: KafkaCall) {
    // Clients ask for the leader over a connection that is up, and dial their old leader again and again. If that succeeded, they might
    // never ask another member. Only old clients, which give no name, take a closed connection for an older broker.
    if request?.software.isEmpty == false, leaderWatch.value.contact == .lost { return sendAway(call) }
    if let request, Self.takersOfLiveBrokers.contains(request.software) { call.session.takesLiveBrokers = true }
    call.answer(ApiVersionsRequest.self, .all)
  }

  func describeCluster(_ request: DescribeClusterRequest, _ call: KafkaCall) {
    var response = DescribeClusterRequest.Response()
    if request.endpointType == DescribeClusterRequest.brokers {
      let cluster = cluster(for: call)
      (response.clusterID, response.controller) = (cluster.id ?? "", cluster.leader ?? -1)
      if request.includesOperations { response.operations = .onCluster }
      response.brokers = cluster.liveBrokers.map { broker in
        .with { ($0.id, $0.host, $0.port, $0.rack) = (broker.id, broker.host, broker.port, broker.rack) }
      }
    } else {
      let isKnown = request.endpointType == DescribeClusterRequest.controllers
      response.refuse(
        KafkaFailure(
          isKnown ? .mismatchedEndpointType : .unsupportedEndpointType,
          "there are no separate controllers: use bootstrap.servers"))
    }
    call.answer(DescribeClusterRequest.self, response)
  }

  func describeTopics(_ request: MetadataRequest, _ call: KafkaCall) {
    guard request.topics?.isEmpty != true else { return answer(request, call, isSure: false) }
    // Topics and partitions may have been added or deleted a moment ago.
    confirmEnd { unconfirmed in
      let wanted = unconfirmed == nil && request.createsTopics ? request.topics?.compactMap(\.name) : nil
      self.createMissing(wanted ?? [], call) {
        self.whenLed(call) { self.afterMetadataDelay(call) { self.answer(request, call, isSure: unconfirmed == nil) } }
      }
    }
  }

  private func afterMetadataDelay(_ call: KafkaCall, _ next: @escaping () -> Void) {
    guard !call.session.takesLiveBrokers, leaderWatch.value.delaysMetadata() else { return next() }
    // Another election may begin meanwhile.
    call.eventLoop.assumeIsolated().scheduleTask(in: MetadataDelay.delay) { self.whenLed(call, next) }
  }

  private func createMissing(_ names: [String], _ call: KafkaCall, _ next: @escaping () -> Void) {
    guard let autoCreator else { return next() }
    call.inTurn(names.filter { lookUp($0) == nil }) { (name, done: @escaping (()) -> Void) in
      guard let name = self.creatable(name, call) else { return done(()) }
      autoCreator.create(name, for: call.caller) { done(()) }
    } then: { _ in
      next()
    }
  }

  /// nil: the topic is there, or is not created on first use.
  private func creatable(_ text: String?, _ call: KafkaCall) -> TopicName? {
    guard let autoCreator, let text, let name = try? TopicName(text), autoCreator.obstacle(to: name) == nil,
      access.permits(.produce, on: text, call)
    else { return nil }
    return name
  }

  /// How a topic that was not created on first use can come to exist.
  private func remedy(forMissing name: TopicName, _ request: MetadataRequest) -> String {
    let version = directory.topics.clusterVersion
    guard version >= .topics else { return "\(TopicLookupError.unsupported(version))" }
    let create = "create it with 'logctl topics create \(name)'"
    guard let autoCreator else {
      return "\(create), or start logd with --kafka-auto-create 1 to create topics on first use"
    }
    guard request.createsTopics else { return "\(create), or produce to it: this client did not ask to create it" }
    return autoCreator.obstacle(to: name)?.description ?? "\(create), or allow this client to produce to it"
  }

  /// - Parameter isSure: whether a topic that is missing here is missing everywhere.
  private func answer(_ request: MetadataRequest, _ call: KafkaCall, isSure: Bool) {
    var response = MetadataRequest.Response()
    let cluster = cluster(for: call)
    // Clients forget the brokers and topics that an answer lacks.
    guard directory.topics.topics != nil, !cluster.brokers.isEmpty else { return sendAway(call) }
    // Tools ask for the brokers alone; consumers name their topics, or ask for all.
    let live = request.topics?.isEmpty == true ? cluster.liveBrokers : cluster.brokersForConsumers
    response.brokers = call.session.takesLiveBrokers ? live : cluster.brokers
    response.clusterID = cluster.id
    response.controller = cluster.leader ?? -1
    if let topics = request.topics {
      response.topics = topics.map(\.normalized).distinct(by: \.self).map { wanted in
        var result = describe(wanted, cluster, call)
        guard result.error == .unknownTopicOrPartition else { return result }
        if !isSure || request.createsTopics && creatable(wanted.name, call) != nil {
          // Clients ask again after this one.
          result.error = .leaderNotAvailable
        } else if let name = wanted.name.flatMap({ try? TopicName($0) }) {
          reportMissing(name, call, remedy: remedy(forMissing: name, request))
        }
        return result
      }
    } else {
      let topics = directory.topics.topics.map { Array($0.topicsByName) } ?? []
      response.topics = ([.log] + topics.map { .topic($0) }).filter { access.shows($0.name.rawValue, to: call) }
        .map { describe($0, cluster) }
    }
    if request.includesClusterOperations { response.clusterOperations = .onCluster }
    for index in response.topics.indices where request.includesTopicOperations {
      guard response.topics[index].error == .none, let name = response.topics[index].name else { continue }
      response.topics[index].operations = .onTopic { access.allows($0, on: name, call) }
    }
    call.answer(MetadataRequest.self, response)
  }

  private func describe(
    _ wanted: MetadataRequest.Topic, _ cluster: KafkaCluster, _ call: KafkaCall
  ) -> MetadataRequest.TopicResult {
    func refusal(_ error: KafkaErrorCode) -> MetadataRequest.TopicResult {
      .with { ($0.name, $0.id, $0.error) = (wanted.name, wanted.id, error) }
    }
    guard let name = wanted.name ?? name(of: wanted.id) else { return refusal(.unknownTopicID) }
    guard access.shows(name, to: call) else { return refusal(.topicAuthorizationFailed) }
    guard let found = lookUp(name) else {
      return refusal((try? TopicName(name)) == nil ? .invalidTopic : .unknownTopicOrPartition)
    }
    return describe(found, cluster)
  }

  func name(of id: KafkaID) -> String? {
    if id == .log { return TopicName.log.rawValue }
    return directory.topics.topics?.topic(TopicID(high: id.high, low: id.low))?.name.rawValue
  }

  private func describe(_ topic: TopicDirectory.Found, _ cluster: KafkaCluster) -> MetadataRequest.TopicResult {
    var result = MetadataRequest.TopicResult()
    (result.name, result.id) = (topic.name.rawValue, .log)
    var count = 1
    if case .topic(let topic) = topic {
      result.id = KafkaID(high: topic.id.high, low: topic.id.low)
      count = topic.partitions.count
    }
    result.partitions = Self.partitions(count, cluster)
    return result
  }

  /// One leader has all partitions, and every member has a copy.
  private static func partitions(_ count: Int, _ cluster: KafkaCluster) -> [MetadataRequest.PartitionResult] {
    var partition = MetadataRequest.PartitionResult()
    partition.error = cluster.leader == nil ? .leaderNotAvailable : .none
    partition.leader = cluster.leader ?? -1
    partition.leaderEpoch = cluster.leaderEpoch
    partition.replicas = cluster.replicas.map { Number($0) }
    partition.inSyncReplicas = cluster.alive.map { Number($0) }
    return (0..<count).map { index in
      partition.index = Int32(index)
      return partition
    }
  }
}

extension KafkaID {
  /// Topic `log` is older than IDs, and zero would mean that it has none. It is never created again, so one ID serves all clusters: "proglog
  /// topic log" in ASCII, without the first space.
  fileprivate static let log = KafkaID(high: 0x7072_6F67_6C6F_6774, low: 0x6F70_6963_206C_6F67)
}

extension AuthorizedOperations {
  /// Every client may do these. The others are rights to topics here, or cannot be done over this protocol.
  fileprivate static let onCluster: Self = [.describe, .describeConfigs, .idempotentWrite]
  /// All of them come with `consume` on the group's name.
  static let onGroup: Self = [.read, .describe, .delete]

  /// For a caller who may see the topic.
  fileprivate static func onTopic(allows: (RequestKind) -> Bool) -> Self {
    var operations: Self = [.describe, .describeConfigs]
    if allows(.consume) { operations.insert(.read) }
    if allows(.produce) { operations.insert(.write) }
    if allows(.admin) { operations.formUnion([.create, .delete, .alter, .alterConfigs]) }
    return operations
  }
}

extension MetadataRequest.Topic {
  /// With its ID or its name, not both. Java sends an empty name beside an ID.
  fileprivate var normalized: Self { .with { if id == .none { $0.name = name } else { $0.id = id } } }
}

extension TopicDirectory.Found {
  var name: TopicName {
    switch self {
    case .log: .log
    case .topic(let topic): topic.name
    }
  }
}
