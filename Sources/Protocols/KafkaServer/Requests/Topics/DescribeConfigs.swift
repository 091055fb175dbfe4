import Basics
import Broker
import KafkaProtocol
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  func describeConfigs(_ request: DescribeConfigsRequest, _ call: KafkaCall) {
    confirmEnd(for: call) { [self] _ in
      let catalog = broker.catalog.view
      call.mapDistinct(request.resources, by: \.resource, rows: { max(1, $0.configs.count) }) {
        [self] wanted -> DescribeConfigsRequest.Result in
        var result = DescribeConfigsRequest.Result.with { $0.resource = wanted.resource }
        do throws(KafkaFailure) {
          let names = Set(wanted.names ?? [])
          result.configs = try describe(
            wanted.resource, in: catalog, withDocumentation: request.includesDocumentation, call
          )
          .filter { names.isEmpty || names.contains(Text($0.entry.name)) }
          for index in result.configs.indices where request.includesSynonyms {
            result.configs[index].listAsOwnSynonym()
          }
        } catch { result.refuse(error) }
        return result
      } then: { results in
        call.answer(DescribeConfigsRequest.self, .with { $0.results = results })
      }
    }
  }

  /// Kafka's DYNAMIC_DEFAULT_BROKER_CONFIG, for the retention that a topic inherits. MirrorMaker 2 never copies a
  /// broker's static setting, so its target would delete records by a default of its own.
  private static let dynamicDefaultSource: Int8 = 3

  private func describe(
    _ resource: ConfigResource, in catalog: CatalogView, withDocumentation: Bool, _ call: KafkaCall
  ) throws(KafkaFailure) -> [DescribeConfigsRequest.Config] {
    if resource.type == ConfigResource.group {
      return try configs(ofGroup: resource.name, withDocumentation: withDocumentation, call)
    }
    let topic = resource.type == ConfigResource.topic ? catalog.lookUp(resource.name) : nil
    return try configs(of: resource, in: catalog, call).map { config in
      .with {
        ($0.entry.name, $0.entry.value) = (config.name, config.value)
        $0.isReadOnly = resource.type != ConfigResource.topic
        ($0.type, $0.source) = (config.type, config.source.code)
        if topic != nil, config.source == .cluster { $0.source = Self.dynamicDefaultSource }
        if withDocumentation, let topic {
          $0.documentation = TopicConfigs.documentation(
            of: config.name, in: topic.settings, highestBatchLimit: broker.highestBatchLimit)
        } else if withDocumentation, resource.type == ConfigResource.broker {
          $0.documentation = "Read-only: it follows from the flags of logd and the members of the cluster."
        }
      }
    }
  }

  private func configs(
    of resource: ConfigResource, in catalog: CatalogView, _ call: KafkaCall
  ) throws(KafkaFailure) -> [TopicConfigs.Entry] {
    if resource.type == ConfigResource.broker {
      if let refusal = refusal(of: .seeBrokerSettings, call) { throw refusal }
      let id = Int32(resource.name)
      guard resource.name.isEmpty || id.map(cluster(for: call).replicas.contains) == true else {
        throw KafkaFailure(.invalidRequest, "name one of the brokers \(cluster(for: call).replicas), or none for all")
      }
      // Tools take the settings of no particular broker for those that somebody has set for the whole cluster.
      return configs(ofBroker: id, call).filter { id != nil || $0.source == .cluster }
    }
    guard resource.type == ConfigResource.topic else {
      throw KafkaFailure(.invalidRequest, "only topics, brokers and groups have settings")
    }
    do throws(BrokerError) {
      try broker.gate.permit(.seeTopicSettings, on: resource.name, to: call.caller)
    } catch {
      throw KafkaFailure(error)
    }
    guard let topic = catalog.lookUp(try Self.validName(resource.name).rawValue) else {
      throw KafkaFailure(.unknownTopicOrPartition, "there is no such topic")
    }
    return configs(of: topic.settings, call)
  }

  func configs(of settings: TopicSettings, _ call: KafkaCall) -> [TopicConfigs.Entry] {
    fitToListedBrokers(broker.configs(of: settings, in: retention), call)
  }

  /// Clients of the one address see one replica. Monitors report an outage if `min.insync.replicas` is higher, even a topic's own.
  private func fitToListedBrokers(_ entries: [TopicConfigs.Entry], _ call: KafkaCall) -> [TopicConfigs.Entry] {
    guard call.session.listener.sharedAddress != nil else { return entries }
    return entries.map {
      $0.name == TopicConfig.Name.minimumInSync ? .init(name: $0.name, value: "1", source: $0.source) : $0
    }
  }

  /// - Parameter id: nil: what all brokers have in common.
  private func configs(ofBroker id: Int32?, _ call: KafkaCall) -> [TopicConfigs.Entry] {
    let cluster = cluster(for: call)
    let offsetsRetention = broker.cluster.nodeStatus.retention.offsetsRetention
    let common = [
      ("auto.create.topics.enable", "\(broker.topicAdmin.autoCreator != nil)"),
      ("default.replication.factor", "\(cluster.replicas.count)"), ("delete.topic.enable", "true"),
      ("message.max.bytes", broker.largestBatch), (TopicConfig.Name.minimumInSync, "\(broker.quorum)"),
      ("num.partitions", "\(broker.topicAdmin.autoCreator?.settings.partitions ?? 1)"),
      ("offsets.retention.minutes", "\(offsetsRetention.components.seconds / 60)"),
      ("transaction.max.timeout.ms", "\(TransactionPlanner.timeouts.upperBound)"),
    ]
    var entries = common.map { TopicConfigs.Entry(name: $0, value: $1) } + TopicConfigs.all(of: retention)
    if let broker = cluster.brokers.first(where: { $0.id == id }) {
      let listener = "\(call.session.security.protocolName)://\(HostPort(host: broker.host, port: Int(broker.port)))"
      entries.append(.init(name: "advertised.listeners", value: listener, source: .cluster))
    }
    return fitToListedBrokers(entries, call)
  }
}

extension TopicConfigs.Entry {
  /// Kafka's numbers are `long` if they count milliseconds or the bytes of a whole log, and `int` otherwise.
  fileprivate var type: DescribeConfigsRequest.Config.ValueType {
    if let type = TopicConfig.valueType(of: name) { return type }
    if name == TopicConfig.Name.cleanup || name == "advertised.listeners" { return .list }
    if Bool(value) != nil { return .boolean }
    guard Int64(value) != nil else { return .string }
    let isLong = name.hasSuffix(".ms") && !name.hasPrefix("transaction.") || name.hasSuffix("retention.bytes")
    return isLong ? .long : .int
  }
}

extension TopicConfigs.Entry.Source {
  var code: Int8 {
    switch self {
    case .topic: DescribeConfigsRequest.Config.ofTopic
    case .cluster: DescribeConfigsRequest.Config.ofBroker
    case .byDefault: DescribeConfigsRequest.Config.byDefault
    }
  }
}
