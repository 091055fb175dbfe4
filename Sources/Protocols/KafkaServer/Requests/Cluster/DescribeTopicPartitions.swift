import Algorithms
import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  private typealias TopicResult = DescribeTopicPartitionsRequest.TopicResult

  /// Kafka's default for `max.request.partition.size.limit`.
  private static let maximumPartitionsInPage: Int32 = 2000

  func describeTopicPartitions(_ request: DescribeTopicPartitionsRequest, _ call: KafkaCall) {
    // Topics and partitions may have been added or deleted a moment ago.
    confirmEnd(for: call) { [self] unconfirmed in
      whenLed(call) { [self] in
        // The answer has no error of its own, and an empty list would say that there are no topics.
        guard broker.catalog.table != nil else { return sendAway(call) }
        let (catalog, cluster, caller) = (broker.catalog.view, cluster(for: call), call.caller)
        let rows = request.topics.isEmpty ? catalog.allTopics.count : request.topics.count
        call.answer(DescribeTopicPartitionsRequest.self, rows: rows) {
          Self.page(for: request, in: catalog, cluster, caller, isSure: unconfirmed == nil)
        }
      }
    }
  }

  /// - Parameter isSure: whether a topic that is missing here is missing everywhere.
  private static func page(
    for request: DescribeTopicPartitionsRequest, in catalog: CatalogView, _ cluster: KafkaCluster, _ caller: Caller,
    isSure: Bool
  ) -> DescribeTopicPartitionsRequest.Response {
    var response = DescribeTopicPartitionsRequest.Response()
    let named = request.topics.map(\.name).uniqued(on: \.self)
    if let cursor = request.cursor, cursor.index < 0 || !named.isEmpty && !named.contains(cursor.topic) {
      response.topics = named.map { TopicResult(name: $0, error: .invalidRequest) }
      return response
    }
    let start = request.cursor ?? .init()
    let wanted = named.isEmpty ? catalog.topics(shownTo: caller).map(\.name.rawValue) : named
    var remaining = Int(max(1, min(request.partitionLimit, Self.maximumPartitionsInPage)))
    for name in wanted.filter({ $0 >= start.topic }).sorted() {
      // As in Kafka, a topic that the caller may not see is refused even if it lies behind the page, and is never the cursor.
      guard named.isEmpty || catalog.gate.allows(.seeTopic, on: name, to: caller) else {
        response.topics.append(TopicResult(name: name, error: .topicAuthorizationFailed))
        continue
      }
      guard remaining > 0 else {
        response.next = response.next ?? .init(topic: name, index: 0)
        continue
      }
      guard let topic = catalog.lookUp(name) else {
        let missing: KafkaErrorCode = isSure ? .unknownTopicOrPartition : .leaderNotAvailable
        response.topics.append(TopicResult(name: name, error: (try? TopicName(name)) == nil ? .invalidTopic : missing))
        continue
      }
      let indices = (0..<topic.partitions.count).dropFirst(name == start.topic ? Int(start.index) : 0).prefix(remaining)
      var result = describe(indices, of: topic, cluster, caller, catalog.gate)
      result.isInternal = catalog.isInternal(topic)
      response.topics.append(result)
      remaining -= indices.count
      if indices.upperBound < topic.partitions.count {
        response.next = .init(topic: name, index: Int32(indices.upperBound))
      }
    }
    return response
  }

  private static func describe(
    _ indices: Range<Int>, of topic: CatalogTopic, _ cluster: KafkaCluster, _ caller: Caller, _ gate: Gate
  ) -> TopicResult {
    let replicas = cluster.replicas(factor: topic.settings.listedReplicas)
    var partition = DescribeTopicPartitionsRequest.PartitionResult()
    partition.leader = cluster.leader ?? -1
    partition.leaderEpoch = cluster.leaderEpoch
    partition.replicas = replicas.map { Number($0) }
    partition.inSyncReplicas = partition.replicas.filter { cluster.alive.contains($0.value) }
    partition.offlineReplicas = partition.replicas.filter { !cluster.alive.contains($0.value) }
    var result = TopicResult(name: topic.name.rawValue)
    result.id = KafkaID(topic.listedID)
    result.operations = .onTopic(topic.name.rawValue, for: caller, gate)
    result.partitions = indices.map { index in
      partition.index = Int32(index)
      return partition
    }
    return result
  }
}
