import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

/// Collects the answer to a ShareFetch or a ShareAcknowledge. It is a value.
struct ShareAnswer {
  /// The fields that do not belong to a partition.
  var head = ShareFetchRequest.Response()
  private var results: [SharedPartition: ShareFetchRequest.PartitionResult] = [:]
  private(set) var recordBytes = 0
  private(set) var hasFailedFetch = false
  private(set) var hasFailedAcknowledgement = false
  /// Whether an error sends the client to the leader.
  private(set) var needsLeader = false

  /// Clients take an acknowledgement for failed if the answer lacks its partition.
  mutating func include(_ partition: SharedPartition) { results[partition, default: .init()].index = partition.index }

  mutating func failAcknowledgement(in partition: SharedPartition, _ failure: KafkaFailure) {
    update(partition) { ($0.acknowledgeError, $0.acknowledgeMessage) = (failure.code, failure.message) }
    hasFailedAcknowledgement = true
    needsLeader = needsLeader || failure.code == .notLeaderOrFollower
  }

  mutating func failFetch(in partition: SharedPartition, _ failure: KafkaFailure) {
    let code: KafkaErrorCode =
      switch failure.code {
      case .notLeaderOrFollower, .storageError, .unknownTopicID, .unknownTopicOrPartition, .topicAuthorizationFailed:
        failure.code
      // Consumers log this code and go on. With any other, Java's `poll` throws an IllegalStateException.
      default: .unknownServerError
      }
    update(partition) { $0.refuse(KafkaFailure(code, failure.message)) }
    hasFailedFetch = true
    needsLeader = needsLeader || code == .notLeaderOrFollower
  }

  mutating func deliver(_ part: QueueDelivery.Part, in partition: SharedPartition) {
    recordBytes += part.byteCount
    update(partition) { result in
      // Clients skip the records of a partition that has an error.
      (result.error, result.message) = (.none, nil)
      result.records = RecordBytes(part.batches.map { $0.buffer })
      result.acquired = part.ranges.map { range in
        var acquired = ShareFetchRequest.AcquiredRecords()
        acquired.firstOffset = Int64(range.offsets.lowerBound.rawValue)
        acquired.lastOffset = Int64(range.offsets.upperBound.rawValue - 1)
        acquired.deliveryCount = Int16(clamping: range.state.deliveries)
        return acquired
      }
    }
  }

  /// Saves the client a request for metadata (KIP-951).
  mutating func nameLeader(of cluster: KafkaCluster) {
    guard let leader = cluster.brokers.first(where: { $0.id == cluster.leader }) else { return }
    head.endpoints = [leader]
    for (partition, result) in results
    where result.error == .notLeaderOrFollower || result.acknowledgeError == .notLeaderOrFollower {
      update(partition) { ($0.currentLeader.id, $0.currentLeader.epoch) = (leader.id, cluster.leaderEpoch) }
    }
  }

  private mutating func update(_ partition: SharedPartition, _ body: (inout ShareFetchRequest.PartitionResult) -> Void)
  {
    body(&results[partition, default: .with { $0.index = partition.index }])
  }

  var fetchResponse: ShareFetchRequest.Response {
    var response = head
    response.topics = topics { $0 }
    return response
  }

  var acknowledgeResponse: ShareAcknowledgeRequest.Response {
    var response = ShareAcknowledgeRequest.Response()
    (response.error, response.message) = (head.error, head.message)
    (response.lockMilliseconds, response.endpoints) = (head.lockMilliseconds, head.endpoints)
    response.topics = topics { fetched in
      var result = ShareAcknowledgeRequest.PartitionResult()
      (result.index, result.currentLeader) = (fetched.index, fetched.currentLeader)
      (result.error, result.message) = (fetched.acknowledgeError, fetched.acknowledgeMessage)
      return result
    }
    return response
  }

  private func topics<Element>(
    _ transform: (ShareFetchRequest.PartitionResult) -> Element
  ) -> [ShareFetchRequest.Topic<Element>] {
    var topics: [ShareFetchRequest.Topic<Element>] = []
    for (partition, result) in results.sorted(by: { $0.key < $1.key }) {
      if topics.last?.id != partition.topic { topics.append(.init(id: partition.topic, partitions: [])) }
      topics[topics.count - 1].partitions.append(transform(result))
    }
    return topics
  }
}

extension KafkaFailure {
  /// For a partition of a share session. Consumers take its node for the partition's leader, and not for a coordinator.
  init(ofShare error: BrokerError) {
    self.init(error)
    if code == .notCoordinator || code == .coordinatorLoading { code = .notLeaderOrFollower }
    if case .partitionDeleted = error { code = .unknownTopicID }
  }
}
