import Authorization
import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

extension KafkaHandlers {
  func describeTopics(_ request: MetadataRequest, _ call: KafkaCall) {
    call.session.workarounds.observe(clientID: call.header.client)
    func refuse() { answerWithoutLeader(request, call) }
    guard !hasLostLeader else { return refuse() }
    guard request.topics?.isEmpty != true else { return answer(request, call, isSure: false) }
    // Topics and partitions may have been added or deleted a moment ago.
    confirmEnd(for: call) { unconfirmed in
      let wanted = unconfirmed == nil && request.createsTopics ? request.topics?.compactMap(\.name) : nil
      self.createMissing(wanted ?? [], call) {
        self.whenLed(call, orElse: refuse) {
          self.afterMetadataDelay(call, orElse: refuse) { self.answer(request, call, isSure: unconfirmed == nil) }
        }
      }
    }
  }

  private func answerWithoutLeader(_ request: MetadataRequest, _ call: KafkaCall) {
    guard !call.session.workarounds.closesWithoutLeader else { return sendAway(call) }
    func admit() {
      reportSendingAway(call.address)
      answer(request, call, isSure: false)
    }
    let stays =
      call.session.workarounds.staysWithoutLimit
      || leaderWatch.value.admitsMetadata(of: call.session, listsAllTopics: request.topics == nil)
    if stays { return admit() }
    call.eventLoop.assumeIsolated().scheduleTask(in: LeaderlessStay.closingDelay) { [self] in
      guard !call.isEnded else { return }
      if leaderWatch.value.contact == .led {
        describeTopics(request, call)
      } else if let next = call.session.nextRequest(), LeaderlessStay.seeksTransactionCoordinator(next) {
        admit()
      } else {
        sendAway(call)
      }
    }
  }

  private func afterMetadataDelay(_ call: KafkaCall, orElse refuse: @escaping () -> Void, _ next: @escaping () -> Void)
  {
    guard call.session.workarounds.delaysMetadata, leaderWatch.value.delaysMetadata() else { return next() }
    // Another election may begin meanwhile.
    call.eventLoop.assumeIsolated().scheduleTask(in: MetadataDelay.delay) { self.whenLed(call, orElse: refuse, next) }
  }

  private func createMissing(_ names: [String], _ call: KafkaCall, _ next: @escaping () -> Void) {
    guard let autoCreator = broker.topicAdmin.autoCreator else { return next() }
    call.work.compactMap(names) { [self] name in
      broker.catalog.lookUp(name) == nil ? name : nil
    } then: { missing in
      call.inRounds(missing, atOnce: TopicAutoCreator.maximumCalls) { (name, done: @escaping (()) -> Void) in
        guard let name = self.creatable(name, call) else { return done(()) }
        autoCreator.create(name, for: call.caller) { done(()) }
      } then: { _ in
        next()
      }
    }
  }

  /// nil: the topic is there, or is not created on first use.
  private func creatable(_ text: String?, _ call: KafkaCall) -> TopicName? {
    guard let autoCreator = broker.topicAdmin.autoCreator, let text, let name = try? TopicName(text),
      autoCreator.obstacle(to: name) == nil,
      (try? broker.gate.permit(.createTopicOnFirstUse, on: text, to: call.caller)) != nil
    else { return nil }
    return name
  }

  /// How a topic that was not created on first use can come to exist.
  private func remedy(forMissing name: TopicName, _ request: MetadataRequest) -> String {
    let create = "create it with 'logctl topics create \(name)'"
    guard let autoCreator = broker.topicAdmin.autoCreator else {
      return "\(create), or start logd with --kafka-auto-create 1 to create topics on first use"
    }
    guard request.createsTopics else { return "\(create), or produce to it: this client did not ask to create it" }
    return autoCreator.obstacle(to: name)?.description ?? "\(create), or allow this client to produce to it"
  }

  /// - Parameter isSure: whether a topic that is missing here is missing everywhere.
  private func answer(_ request: MetadataRequest, _ call: KafkaCall, isSure: Bool) {
    var response = MetadataRequest.Response()
    let listsDownBrokers =
      request.topics?.isEmpty != true && call.session.workarounds.listsDownBrokers(atLeader: broker.termAsLeader != nil)
    let cluster = listsDownBrokers ? clusterForMetadata(call) : clusterForMetadata(call).withoutDownBrokers
    // Clients forget the brokers and topics that an answer lacks.
    guard broker.catalog.table != nil, !cluster.brokers.isEmpty else { return sendAway(call) }
    response.brokers = cluster.brokers
    response.clusterID = cluster.id
    response.controller = cluster.leader ?? -1
    if request.includesClusterOperations { response.clusterOperations = .onCluster(for: call.caller, broker) }
    let catalog = broker.catalog.view
    func withOperations(_ topic: MetadataRequest.TopicResult) -> MetadataRequest.TopicResult {
      guard request.includesTopicOperations, topic.error == .none, let name = topic.name else { return topic }
      var topic = topic
      topic.operations = .onTopic(name, for: call.caller, catalog.gate)
      return topic
    }
    func rows(_ topic: MetadataRequest.TopicResult) -> Int { max(1, topic.partitions.count) }
    func finish(_ topics: [MetadataRequest.TopicResult]) {
      response.topics = topics
      call.answer(MetadataRequest.self, response)
    }
    guard let topics = request.topics else {
      return call.work.compactMap(
        catalog.allTopics, rows: rows,
        { [self] topic in
          catalog.gate.allows(.seeTopic, on: topic.name.rawValue, to: call.caller)
            ? withOperations(describe(topic, in: catalog, cluster)) : nil
        }, then: finish)
    }
    call.mapDistinct(
      topics, by: \.normalized, rows: rows,
      { [self] wanted in
        let wanted = wanted.normalized
        var result = describe(wanted, in: catalog, cluster, call)
        guard result.error == .unknownTopicOrPartition else { return withOperations(result) }
        if request.createsTopics, wanted.name.flatMap({ ReservedTopic($0) }).map({ $0 != .metadata }) == true {
          // A producer would wait for the topic until its timeout. Kafka refuses its records with this code.
          result.error = .invalidTopic
        } else if !isSure || request.createsTopics && mayExistSoon(wanted.name, call) {
          // Clients ask again after this one.
          result.error = .leaderNotAvailable
        } else if let name = wanted.name.flatMap({ try? TopicName($0) }) {
          reportMissing(name, call, remedy: remedy(forMissing: name, request))
        }
        return result
      }, then: finish)
  }

  /// A topic may also have been created since a long request took its snapshot.
  private func mayExistSoon(_ name: String?, _ call: KafkaCall) -> Bool {
    creatable(name, call) != nil || name.flatMap(broker.catalog.lookUp) != nil
  }

  private func describe(
    _ wanted: MetadataRequest.Topic, in catalog: CatalogView, _ cluster: KafkaCluster, _ call: KafkaCall
  ) -> MetadataRequest.TopicResult {
    func refusal(_ error: KafkaErrorCode) -> MetadataRequest.TopicResult {
      .with { ($0.name, $0.id, $0.error) = (wanted.name, wanted.id, error) }
    }
    guard let name = wanted.name ?? catalog.name(of: TopicID(wanted.id))?.rawValue else {
      return refusal(.unknownTopicID)
    }
    guard broker.gate.allows(.seeTopic, on: name, to: call.caller) else { return refusal(.topicAuthorizationFailed) }
    guard let found = catalog.lookUp(name) else {
      return refusal((try? TopicName(name)) == nil ? .invalidTopic : .unknownTopicOrPartition)
    }
    return describe(found, in: catalog, cluster)
  }

  private func describe(
    _ topic: CatalogTopic, in catalog: CatalogView, _ cluster: KafkaCluster
  ) -> MetadataRequest.TopicResult {
    var result = MetadataRequest.TopicResult()
    result.isInternal = catalog.isInternal(topic)
    (result.name, result.id) = (topic.name.rawValue, KafkaID(topic.listedID))
    result.partitions = Self.partitions(of: topic, cluster)
    return result
  }

  /// One leader has all partitions, and every member has a copy.
  private static func partitions(of topic: CatalogTopic, _ cluster: KafkaCluster) -> [MetadataRequest.PartitionResult] {
    var partition = MetadataRequest.PartitionResult()
    partition.error = cluster.leader == nil ? .leaderNotAvailable : .none
    partition.leader = cluster.leader ?? -1
    partition.leaderEpoch = cluster.leaderEpoch
    let replicas = cluster.readableReplicas(factor: topic.settings.listedReplicas)
    partition.replicas = replicas.map { Number($0) }
    partition.inSyncReplicas = replicas.filter(cluster.alive.contains).map { Number($0) }
    partition.offlineReplicas = replicas.filter(cluster.offline.contains).map { Number($0) }
    return (0..<topic.partitions.count).map { index in
      partition.index = Int32(index)
      return partition
    }
  }
}

extension MetadataRequest.Topic {
  /// With its ID or its name, not both. Java sends an empty name beside an ID.
  fileprivate var normalized: Self { .with { if id == .none { $0.name = name } else { $0.id = id } } }
}
