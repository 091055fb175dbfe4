import Authorization
import CommitLog
import KafkaProtocol
import NIOCore
import Raft

extension KafkaHandlers {
  func describeCluster(_ request: DescribeClusterRequest, _ call: KafkaCall) {
    var response = DescribeClusterRequest.Response()
    if request.endpointType == DescribeClusterRequest.brokers {
      let cluster = cluster(for: call)
      (response.clusterID, response.controller) = (cluster.id ?? "", cluster.leader ?? -1)
      response.brokers = cluster.brokers.map { broker in
        .with { ($0.id, $0.host, $0.port, $0.rack) = (broker.id, broker.host, broker.port, broker.rack) }
      }
    } else {
      response.refuse(
        KafkaFailure(.unsupportedEndpointType, "there are no separate controllers: use bootstrap.servers"))
    }
    call.answer(DescribeClusterRequest.self, response)
  }

  func describeTopics(_ request: MetadataRequest, _ call: KafkaCall) {
    // Topics and partitions may have been added or deleted a moment ago. Who has no leader says so at once.
    guard request.topics?.isEmpty != true, control.nodeStatus.leader != nil else {
      return answer(request, call, isSure: false)
    }
    confirmEnd { doubt in
      let wanted = doubt == nil && request.createsTopics ? request.topics?.compactMap(\.name) : nil
      self.createMissing(wanted ?? [], call) { self.answer(request, call, isSure: doubt == nil) }
    }
  }

  private func createMissing(_ names: [String], _ call: KafkaCall, _ next: @escaping () -> Void) {
    guard let autoCreator else { return next() }
    call.inTurn(names.filter { lookUp($0) == nil }) { (name, done: @escaping (()) -> Void) in
      guard let name = self.creatable(name, call) else { return done(()) }
      autoCreator.create(name) { done(()) }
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
      return "\(create), or start logd with --\(SettingKey.kafkaAutoCreate.rawValue) 1 to create topics on first use"
    }
    guard request.createsTopics else { return "\(create), or produce to it: this client did not ask to create it" }
    return autoCreator.obstacle(to: name) ?? "\(create), or allow this client to produce to it"
  }

  /// - Parameter isSure: whether a topic that is missing here is missing everywhere.
  private func answer(_ request: MetadataRequest, _ call: KafkaCall, isSure: Bool) {
    var response = MetadataRequest.Response()
    let cluster = cluster(for: call)
    // Clients forget the brokers and topics that an answer lacks, and the protocol has no "ask another" here. A closed connection says that.
    guard directory.topics.topics != nil, control.nodeStatus.configuration != nil, !cluster.brokers.isEmpty else {
      report("this node does not know its cluster's members, addresses or topics yet", "starting", call.address)
      return call.finish(.init(closes: true))
    }
    response.brokers = cluster.brokers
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
    directory.topics.topics?.topic(TopicID(high: id.high, low: id.low))?.name.rawValue
  }

  private func describe(_ topic: TopicDirectory.Found, _ cluster: KafkaCluster) -> MetadataRequest.TopicResult {
    var result = MetadataRequest.TopicResult()
    result.name = topic.name.rawValue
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
