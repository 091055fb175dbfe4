import Authorization
import Basics
import CommitLog
import KafkaProtocol
import NIOCore
import Raft

/// Topics as Kafka's tools create, change and delete them.
extension KafkaHandlers {
  private typealias Outcome = Result<Void, KafkaFailure>

  func createTopics(_ request: CreateTopicsRequest, _ call: KafkaCall) {
    var response = CreateTopicsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = CreateTopicsRequest.TopicResult()
      result.name = topic.name
      return result
    }
    carryOut(
      request.topics, call, onlyChecks: request.onlyChecks,
      change: { topic throws(KafkaFailure) in
        let name = try self.name(topic.name, call)
        guard self.directory.topics.topics?.topic(named: name) == nil, name != .log else {
          throw KafkaFailure(.topicAlreadyExists, "topic \"\(name)\" already exists")
        }
        guard topic.replicationFactor == -1 || topic.replicationFactor > 0 else {
          throw KafkaFailure(
            .invalidReplicationFactor, "the replication factor must be positive, or -1; every member gets a copy")
        }
        let (settings, partitions) = (try self.settings(of: topic), self.partitions(of: topic))
        return (
          .create(id: self.environment.randomTopicID(), name: name, partitions: partitions, settings: settings),
          "create topic \(name) with \(partitions) partition\(partitions == 1 ? "" : "s")"
        )
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        let replicas = self.cluster(for: call).replicas.count
        for (index, wanted) in request.topics.enumerated() where response.topics[index].error == .none {
          if !request.onlyChecks, case .topic(let topic)? = self.lookUp(wanted.name) {
            response.topics[index].id = KafkaID(high: topic.id.high, low: topic.id.low)
          }
          response.topics[index].partitions = Int32(clamping: self.partitions(of: wanted))
          response.topics[index].replicationFactor = Int16(clamping: replicas)
          response.topics[index].configs = self.configs(of: (try? self.settings(of: wanted)) ?? TopicSettings()).map {
            config in
            CreateTopicsRequest.CreatedConfig.with {
              ($0.entry.name, $0.entry.value, $0.source) = (config.name, config.value, config.source.code)
            }
          }
        }
        call.answer(CreateTopicsRequest.self, response)
      })
  }

  private func settings(of topic: CreateTopicsRequest.Topic) throws(KafkaFailure) -> TopicSettings {
    var settings = TopicSettings()
    for config in topic.configs { try set(config.name, config.value, in: &settings) }
    return settings
  }

  private func partitions(of topic: CreateTopicsRequest.Topic) -> Int {
    guard topic.assignments.isEmpty else { return topic.assignments.count }
    return topic.partitions == -1 ? autoCreator?.settings.partitions ?? 1 : Int(topic.partitions)
  }

  func deleteTopics(_ request: DeleteTopicsRequest, _ call: KafkaCall) {
    var response = DeleteTopicsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = DeleteTopicsRequest.TopicResult()
      result.topic = topic
      return result
    }
    // By the name or the ID that the request has.
    var deleted: [DeleteTopicsRequest.Topic: DeleteTopicsRequest.Topic] = [:]
    carryOut(
      request.topics, call, onlyChecks: false,
      change: { wanted throws(KafkaFailure) in
        guard wanted.name != nil || wanted.id != .none else {
          throw KafkaFailure(.invalidRequest, "give the name or the ID of the topic")
        }
        guard let name = wanted.name ?? self.name(of: wanted.id) else {
          throw KafkaFailure(.unknownTopicID, "no topic has this ID")
        }
        // The usual refusal would name the topic.
        guard wanted.name != nil || self.access.permits(.admin, on: name, call) else {
          throw KafkaFailure(.topicAuthorizationFailed, "not permitted to delete the topic with this ID")
        }
        let topic = try self.topic(name, call)
        let id = KafkaID(high: topic.id.high, low: topic.id.low)
        guard wanted.id == .none || wanted.id == id else {
          throw KafkaFailure(.invalidRequest, "topic \"\(name)\" has another ID; give only the name or only the ID")
        }
        deleted[wanted] = .with { ($0.name, $0.id) = (name, id) }
        return (.delete(id: topic.id), "delete topic \(topic.name)")
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        for (index, wanted) in request.topics.enumerated() { response.topics[index].topic = deleted[wanted] ?? wanted }
        call.answer(DeleteTopicsRequest.self, response)
      })
  }

  func createPartitions(_ request: CreatePartitionsRequest, _ call: KafkaCall) {
    var response = CreatePartitionsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = CreatePartitionsRequest.TopicResult()
      result.name = topic.name
      return result
    }
    carryOut(
      request.topics, call, onlyChecks: request.onlyChecks,
      change: { wanted throws(KafkaFailure) in
        let topic = try self.topic(wanted.name, call)
        guard Int(wanted.partitions) > topic.partitions.count else {
          throw KafkaFailure(
            .invalidPartitions, "topic \"\(topic.name)\" has \(topic.partitions.count) partitions already")
        }
        return (
          .alter(id: topic.id, partitions: Int(wanted.partitions), settings: nil),
          "change topic \(topic.name) to \(wanted.partitions) partitions"
        )
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        call.answer(CreatePartitionsRequest.self, response)
      })
  }

  func deleteRecords(_ request: DeleteRecordsRequest, _ call: KafkaCall) {
    confirmEnd { [self] unconfirmed in
      var starts: [PartitionNumber: Offset] = [:]
      var topics = request.topics.map { topic in
        topic.map { wanted in
          var result = DeleteRecordsRequest.PartitionResult.with { $0.index = wanted.index }
          do throws(KafkaFailure) {
            if let unconfirmed { throw unconfirmed }
            let number = try partition(wanted.index, of: topic.name, for: .admin, call)
            let start = try start(of: number, at: wanted.offset)
            starts[number] = max(start, starts[number] ?? start)
            result.startOffset = Int64(start.rawValue)
          } catch { result.error = error.code }
          return result
        }
      }
      guard !starts.isEmpty else { return call.answer(DeleteRecordsRequest.self, .with { $0.topics = topics }) }
      directory.topics.change(.moveStarts(log: Offset(0), index: LogIndex(0), partitions: starts)) { outcome in
        var refusal: String?
        if case .failure(let error) = outcome {
          let failure = KafkaFailure(error)
          let code = failure.code == .notController ? .notLeaderOrFollower : failure.code
          refusal = failure.message
          topics = topics.map {
            $0.map { old in .with { ($0.index, $0.error) = (old.index, old.error == .none ? code : old.error) } }
          }
        }
        let names = self.directory.topics.topics?.names(of: starts.keys).map(\.topic.rawValue) ?? []
        self.administration.note(
          "delete records of \(names.joined(separator: ", "))", of: call.principal, at: call.address, refusal: refusal)
        call.answer(DeleteRecordsRequest.self, .with { $0.topics = topics })
      }
    }
  }

  /// Where a partition starts once the records before `offset` are deleted.
  private func start(of number: PartitionNumber, at offset: Int64) throws(KafkaFailure) -> Offset {
    guard let table = directory.topics.topics, let partition = table.partition(number),
      table.topic(of: number)?.settings.cleanup != .compact
    else { throw KafkaFailure(.policyViolation, "records of topic log and of compacted topics cannot be deleted") }
    if offset == ListOffsetsRequest.latest { return partition.nextOffset }
    guard offset >= 0, offset <= partition.nextOffset.rawValue else {
      throw KafkaFailure(.offsetOutOfRange, "the partition has no such offset")
    }
    return max(partition.startOffset, Offset(UInt64(offset)))
  }

  // MARK: Settings

  func alterConfigs(_ request: IncrementalAlterConfigsRequest, _ call: KafkaCall) {
    changeSettings(request.resources.map { ($0.resource, $0.configs) }, call, onlyChecks: request.onlyChecks) {
      configs, settings throws(KafkaFailure) in
      for config in configs {
        switch IncrementalAlterConfigsRequest.Config.Operation(rawValue: config.operation) {
        case .set: try self.set(config.name, config.value, in: &settings)
        case .delete: try self.set(config.name, nil, in: &settings)
        case let operation? where config.name == TopicConfig.Name.cleanup:
          let (present, named) = (
            TopicConfig.list(settings.cleanup.description), TopicConfig.list(config.value ?? "")
          )
          let wanted = operation == .append ? present.union(named) : present.subtracting(named)
          try self.set(config.name, wanted.joined(separator: ","), in: &settings)
        case .some where TopicConfig.isListWithoutEffect(config.name):
          try self.set(config.name, config.value, in: &settings)
        default:
          throw KafkaFailure(.invalidConfig, "\(config.name) is not a list, so values cannot be appended or subtracted")
        }
      }
    } then: {
      call.answer(IncrementalAlterConfigsRequest.self, $0)
    }
  }

  func replaceConfigs(_ request: AlterConfigsRequest, _ call: KafkaCall) {
    changeSettings(request.resources.map { ($0.resource, $0.configs) }, call, onlyChecks: request.onlyChecks) {
      configs, settings throws(KafkaFailure) in
      settings = TopicSettings(owner: settings.owner)
      for config in configs { try self.set(config.name, config.value, in: &settings) }
    } then: {
      call.answer(AlterConfigsRequest.self, $0)
    }
  }

  private func changeSettings<Configs>(
    _ wanted: [(resource: ConfigResource, configs: Configs)], _ call: KafkaCall, onlyChecks: Bool,
    _ change: @escaping (Configs, inout TopicSettings) throws(KafkaFailure) -> Void,
    then answer: @escaping (IncrementalAlterConfigsRequest.Response) -> Void
  ) {
    carryOut(
      wanted, call, onlyChecks: onlyChecks,
      change: { wanted throws(KafkaFailure) in
        guard wanted.resource.type == ConfigResource.topic else {
          throw KafkaFailure(.invalidRequest, "broker settings cannot be changed by this API: see 'logd --help'")
        }
        let topic = try self.topic(wanted.resource.name, call)
        var settings = self.broker.topicAdmin.latestSettings(of: topic)
        try change(wanted.configs, &settings)
        return (.alter(id: topic.id, partitions: nil, settings: settings), "change settings of topic \(topic.name)")
      },
      completion: { outcomes in
        var response = IncrementalAlterConfigsRequest.Response()
        response.results = wanted.map { resource, _ in .with { $0.resource = resource } }
        response.results.take(outcomes)
        answer(response)
      })
  }

  func describeConfigs(_ request: DescribeConfigsRequest, _ call: KafkaCall) {
    confirmEnd { [self] _ in
      let results = request.resources.distinct(by: \.resource).map { wanted in
        var result = DescribeConfigsRequest.Result.with { $0.resource = wanted.resource }
        do throws(KafkaFailure) {
          let names = wanted.names ?? []
          result.configs = try configs(of: wanted.resource, call).filter {
            names.isEmpty || names.contains(Text($0.name))
          }.map { config in
            .with {
              ($0.entry.name, $0.entry.value) = (config.name, config.value)
              $0.isReadOnly = wanted.resource.type != ConfigResource.topic
              ($0.type, $0.source) = (config.type, config.source.code)
              if request.includesSynonyms { $0.listAsOwnSynonym() }
            }
          }
        } catch { result.refuse(error) }
        return result
      }
      call.answer(DescribeConfigsRequest.self, .with { $0.results = results })
    }
  }

  private func configs(
    of resource: ConfigResource, _ call: KafkaCall
  ) throws(KafkaFailure) -> [TopicConfigs.Entry] {
    if resource.type == ConfigResource.broker { return configs(ofBroker: Int32(resource.name), call) }
    guard resource.type == ConfigResource.topic else {
      throw KafkaFailure(.invalidRequest, "only topics and brokers have settings")
    }
    if !access.shows(resource.name, to: call) { try access.check(.consume, on: resource.name, call) }
    guard let found = lookUp(try Self.validName(resource.name).rawValue) else {
      throw KafkaFailure(.unknownTopicOrPartition, "there is no such topic")
    }
    let settings = if case .topic(let topic) = found { topic.settings } else { TopicSettings() }
    return configs(of: settings)
  }

  private func configs(of settings: TopicSettings) -> [TopicConfigs.Entry] {
    TopicConfigs.all(of: settings, in: retention) + [.init(name: "max.message.bytes", value: largestBatch), quorum]
  }

  /// - Parameter id: nil: what all brokers have in common.
  private func configs(ofBroker id: Int32?, _ call: KafkaCall) -> [TopicConfigs.Entry] {
    let cluster = cluster(for: call)
    let common = [
      ("auto.create.topics.enable", "\(autoCreator != nil)"),
      ("default.replication.factor", "\(cluster.replicas.count)"), ("delete.topic.enable", "true"),
      ("message.max.bytes", largestBatch), ("num.partitions", "\(autoCreator?.settings.partitions ?? 1)"),
      ("transaction.max.timeout.ms", "\(TransactionPlanner.timeouts.upperBound)"),
    ]
    var entries = common.map { TopicConfigs.Entry(name: $0, value: $1) } + [quorum] + TopicConfigs.all(of: retention)
    if let broker = cluster.brokers.first(where: { $0.id == id }) {
      let listener = "\(listenerName)://\(HostPort(host: broker.host, port: Int(broker.port)))"
      entries.append(.init(name: "advertised.listeners", value: listener, source: .cluster))
    }
    return entries
  }

  private var largestBatch: String { "\(directory.log.batchLimits.maximumBatchBytes - RecordBatch.topicOverheadBytes)" }

  /// A write needs a quorum of the voters, whatever a topic was given.
  private var quorum: TopicConfigs.Entry {
    TopicConfigs.Entry(name: "min.insync.replicas", value: "\(control.nodeStatus.configuration?.quorum ?? 1)")
  }

  // MARK: What they share

  private func set(
    _ name: String, _ value: String?, in settings: inout TopicSettings
  ) throws(KafkaFailure) {
    do throws(TopicConfigs.Refusal) { try TopicConfigs.set(name, to: value, in: &settings) } catch {
      throw KafkaFailure(.invalidConfig, error.description)
    }
  }

  private func name(_ text: String, _ call: KafkaCall) throws(KafkaFailure) -> TopicName {
    try access.check(.admin, on: text, call)
    return try Self.validName(text)
  }

  static func validName(_ text: String) throws(KafkaFailure) -> TopicName {
    do throws(TopicNameError) { return try TopicName(text) } catch {
      throw KafkaFailure(.invalidTopic, error.description)
    }
  }

  private func topic(
    _ text: String, _ call: KafkaCall
  ) throws(KafkaFailure) -> Topic {
    try access.check(.admin, on: text, call)
    guard let name = try? TopicName(text), let table = directory.topics.topics else {
      throw KafkaFailure(.unknownTopicOrPartition, "there is no topic \"\(text)\"")
    }
    do throws(TopicRefusal) { return try table.existingTopic(named: name) } catch {
      throw KafkaFailure(
        .unknownTopicOrPartition, broker.gate.tailor(.topic(error), to: call.caller).description)
    }
  }

  /// Does one thing after the other, so that each is judged by what came of those before it, and notes who has asked.
  private func carryOut<Wanted>(
    _ wanted: [Wanted], _ call: KafkaCall, onlyChecks: Bool,
    change: @escaping (Wanted) throws(KafkaFailure) -> (TopicChange, operation: String),
    completion: @escaping ([Outcome]) -> Void
  ) {
    // What was created a moment ago is there.
    confirmEnd { unconfirmed in
      if let unconfirmed {
        return completion(wanted.map { _ in .failure(KafkaFailure(.notController, unconfirmed.message)) })
      }
      call.inTurn(
        wanted,
        { wanted, done in
          do throws(KafkaFailure) {
            let (change, operation) = try change(wanted)
            try self.check(change)
            if onlyChecks { done(.success(())) } else { self.carryOut(change, operation, call, done) }
          } catch { done(.failure(error)) }
        }, then: completion)
    }
  }

  private func check(_ change: TopicChange) throws(KafkaFailure) {
    guard let table = directory.topics.latestTopics else { return }
    if case .refused(let refusal) = table.verdict(on: change) { throw KafkaFailure(TopicChangeError.refused(refusal)) }
    do throws(UsageRefusal) { try limiter?.check(change, in: table) } catch {
      throw KafkaFailure(.policyViolation, error.description)
    }
  }

  private func carryOut(
    _ change: TopicChange, _ operation: String, _ call: KafkaCall, _ done: @escaping (Outcome) -> Void
  ) {
    directory.topics.change(change) { result in
      let outcome = result.mapError { KafkaFailure($0) }
      var refusal: String?
      if case .failure(let failure) = outcome { refusal = failure.message }
      self.administration.note(operation, of: call.principal, at: call.address, refusal: refusal)
      done(outcome)
    }
  }
}

extension TopicConfigs.Entry {
  /// Kafka's numbers are `long` if they count milliseconds or the bytes of a whole log, and `int` otherwise.
  fileprivate var type: DescribeConfigsRequest.Config.ValueType {
    if name == TopicConfig.Name.cleanup || name == "advertised.listeners" { return .list }
    if Bool(value) != nil { return .boolean }
    guard Int64(value) != nil else { return .string }
    let isLong = name.hasSuffix(".ms") && !name.hasPrefix("transaction.") || name.hasSuffix("retention.bytes")
    return isLong ? .long : .int
  }
}

extension TopicConfigs.Entry.Source {
  fileprivate var code: Int8 {
    switch self {
    case .topic: DescribeConfigsRequest.Config.ofTopic
    case .cluster: DescribeConfigsRequest.Config.ofBroker
    case .byDefault: DescribeConfigsRequest.Config.byDefault
    }
  }
}

extension Array where Element: ExplainedResult {
  fileprivate mutating func take(_ outcomes: [Result<Void, KafkaFailure>]) {
    for (place, outcome) in outcomes.enumerated() {
      if case .failure(let failure) = outcome { self[place].refuse(failure) }
    }
  }
}

extension KafkaFailure {
  fileprivate init(_ error: TopicChangeError) {
    switch error {
    case .notWritten(let error):
      let failure = KafkaFailure(error)
      // Changes go to the controller, which leads.
      self.init(failure.code == .notLeaderOrFollower ? .notController : failure.code, failure.message)
    case .unsupported(let version): self.init(.policyViolation, TopicLookupError.unsupported(version).description)
    case .refused(let refusal):
      let code: KafkaErrorCode =
        switch refusal {
        case .unknownName, .unknownID, .unknownPartition: .unknownTopicOrPartition
        case .exists, .idTaken: .topicAlreadyExists
        case .partitionsOfTopic, .partitionsOfCluster, .fewerPartitions, .numbersUsedUp: .invalidPartitions
        case .reserved, .startPastEnd: .invalidRequest
        }
      self.init(code, refusal.description)
    }
  }
}
