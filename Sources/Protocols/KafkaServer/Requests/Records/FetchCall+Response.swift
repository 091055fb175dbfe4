import Broker
import KafkaProtocol
import NIOCore
import ReplicaInterface

/// Builds the response from what was read.
extension FetchCall {
  /// - Parameters:
  ///   - broker: the broker that has the records nearer to the client; nil: they are in here.
  ///   - moved: the partitions to which that applies; nil: all.
  func response(
    preferring broker: Int32? = nil, for moved: Set<ReaderPlacement.Key>? = nil
  ) -> FetchRequest.Response {
    var (response, index) = (FetchRequest.Response(), 0)
    response.topics = request.topics.map { topic in
      topic.map { partition in
        var result = describe(index, as: partition.index)
        if let broker, result.error == .none,
          moved?.contains(.init(topic: FetchedTopic(topic), index: partition.index)) ?? true
        {
          result.preferredReplica = broker
        }
        index += 1
        return result
      }
    }
    if sources.contains(where: { $0.failure != nil }) { nameLeader(in: &response) }
    turn?.current?.reduce(&response, readsCommitted: request.readsCommitted) { sources[$0].partition }
    return response
  }

  /// Saves a client that has missed an election a request for metadata (KIP-951).
  ///
  /// Not for a client that may be reading from a follower: librdkafka would get the leader's name in the very moment
  /// that ``MetadataDelay`` keeps metadata out of.
  private func nameLeader(in response: inout FetchRequest.Response) {
    guard call.header.version >= FetchRequest.firstVersionWithEndpoints, !handlers.mayReadFromFollower(request, call)
    else { return }
    let cluster = handlers.cluster(for: call)
    guard let leader = cluster.brokers.first(where: { $0.id == cluster.leader }) else { return }
    for (topic, wanted) in request.topics.enumerated() {
      // A node that is cut off knows no more than the client does.
      for (index, partition) in wanted.partitions.enumerated() where partition.leaderEpoch < cluster.leaderEpoch {
        let error = response.topics[topic].partitions[index].error
        guard error == .notLeaderOrFollower || error == .fencedLeaderEpoch else { continue }
        response.topics[topic].partitions[index].currentLeader = .with {
          ($0.id, $0.epoch) = (leader.id, cluster.leaderEpoch)
        }
        response.endpoints = [leader]
      }
    }
  }

  private func describe(_ index: Int, as partitionIndex: Int32) -> FetchRequest.PartitionResult {
    var result = FetchRequest.PartitionResult(partitionIndex, offsets: sources[index].partition?.offsets)
    if let failure = sources[index].failure {
      result.error = failure.code
      return result
    }
    let partition = plan.partitions[index]
    if request.readsCommitted { result.abortedTransactions = partition.batches.abortedTransactions }
    guard !partition.batches.isEmpty else { return result }
    result.records = RecordBytes(
      converted[index].map { [$0] } ?? gaps.batches(for: partition.batches, from: sources[index].offset))
    return result
  }
}
