import Algorithms
import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  /// A topic's settings take 1 KiB of the answer, so a request that only checks names could ask for hundreds of megabytes.
  private static let maximumDescribedTopics = 10_000

  func createTopics(_ request: CreateTopicsRequest, _ call: KafkaCall) {
    var request = request
    let repeated = request.topics.removeRepeated(by: \.name)
    var response = CreateTopicsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = CreateTopicsRequest.TopicResult()
      result.name = topic.name
      return result
    }
    carryOut(
      request.topics, call, onlyChecks: request.onlyChecks,
      operation: { topic throws(KafkaFailure) in
        guard !repeated.contains(topic.name) else { throw .namedTwice("this topic") }
        try self.permitAdministering(topic.name, .createTopic, call)
        let name = try Self.validName(topic.name)
        guard self.broker.catalog.lookUp(topic.name) == nil else {
          throw KafkaFailure(.topicAlreadyExists, "topic \"\(name)\" already exists")
        }
        try self.check(factor: topic.replicationFactor)
        try self.checkAssignments(of: topic, call)
        return .create(
          name, id: self.environment.randomTopicID(), partitions: self.partitions(of: topic),
          settings: try self.settings(of: topic))
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        let cluster = self.cluster(for: call)
        call.work.compactMap(request.topics.enumerated()) { index, wanted -> CreateTopicsRequest.TopicResult? in
          var result = response.topics[index]
          guard result.error == .none else { return result }
          if !request.onlyChecks, let topic = self.broker.catalog.lookUp(wanted.name) {
            result.id = KafkaID(topic.listedID)
          }
          if index < Self.maximumDescribedTopics {
            self.describe(wanted, in: &result, cluster, call)
          } else {
            result.configError = Number(KafkaErrorCode.policyViolation.rawValue)
          }
          return result
        } then: { topics in
          call.answer(CreateTopicsRequest.self, .with { $0.topics = topics })
        }
      })
  }

  private func describe(
    _ topic: CreateTopicsRequest.Topic, in result: inout CreateTopicsRequest.TopicResult, _ cluster: KafkaCluster,
    _ call: KafkaCall
  ) {
    guard broker.gate.allows(.seeTopicSettings, on: topic.name, to: call.caller) else {
      result.configError = Number(KafkaErrorCode.topicAuthorizationFailed.rawValue)
      return
    }
    result.partitions = Int32(clamping: partitions(of: topic))
    let settings = (try? settings(of: topic)) ?? TopicSettings()
    result.replicationFactor = Int16(clamping: cluster.replicas(factor: settings.listedReplicas).count)
    result.configs = configs(of: settings, call).map { config in
      CreateTopicsRequest.CreatedConfig.with {
        ($0.entry.name, $0.entry.value, $0.source) = (config.name, config.value, config.source.code)
      }
    }
  }

  /// Clients of the one address see one broker, but each member has a copy.
  private func check(factor: Int16) throws(KafkaFailure) {
    let members = broker.cluster.nodeStatus.configuration?.members.count ?? 1
    guard factor != -1, factor < 1 || factor > members && !acceptsAnyFactor else { return }
    throw KafkaFailure(
      .invalidReplicationFactor,
      "a replication factor of \(factor) is not possible with \(members) \(members == 1 ? "server" : "servers"): "
        + "use -1, since every server gets a copy, or add servers")
  }

  private func checkAssignments(of topic: CreateTopicsRequest.Topic, _ call: KafkaCall) throws(KafkaFailure) {
    guard !topic.assignments.isEmpty else { return }
    guard topic.partitions == -1, topic.replicationFactor == -1 else {
      throw KafkaFailure(
        .invalidRequest, "with assignments, the number of partitions and the replication factor must be -1")
    }
    guard topic.assignments.map({ Int($0.partition) }).sorted().elementsEqual(topic.assignments.indices) else {
      throw KafkaFailure(.invalidReplicaAssignment, "assign each partition once, from 0 on and without a gap")
    }
    try cluster(for: call).check(assignments: topic.assignments.map(\.brokers))
  }

  private func settings(of topic: CreateTopicsRequest.Topic) throws(KafkaFailure) -> TopicSettings {
    var settings = TopicSettings()
    if let config = topic.configs.first(where: { $0.value == nil }) {
      throw .noValue(.invalidConfig, of: config.name)
    }
    // The last value of a setting counts. Applying each of thousands would hold the event loop.
    for config in topic.configs.reversed().uniqued(on: \.name).reversed() {
      try set(config.name, config.value, in: &settings)
    }
    let factor = topic.assignments.first?.brokers.count ?? Int(topic.replicationFactor)
    if factor > 0 { settings.listedReplicas = factor }
    return settings
  }

  private func partitions(of topic: CreateTopicsRequest.Topic) -> Int {
    guard topic.assignments.isEmpty else { return topic.assignments.count }
    return topic.partitions == -1 ? broker.topicAdmin.autoCreator?.settings.partitions ?? 1 : Int(topic.partitions)
  }
}
