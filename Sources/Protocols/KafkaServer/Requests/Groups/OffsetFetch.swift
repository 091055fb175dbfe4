import Algorithms
import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  /// A group of the request, with its offsets or why the caller does not get them.
  private struct WantedOffsets {
    let name: String
    /// nil: all that have an offset.
    let topics: [TopicPartitions<Number<Int32>>]?
    let offsets: Result<GroupAdmin.Offsets, BrokerError>

    var rows: Int { 1 + (topics.map { $0.count + $0.partitionCount() } ?? (try? offsets.get())?.count ?? 0) }
  }

  func fetchOffsets(_ request: OffsetFetchRequest, _ call: KafkaCall) {
    readGroups(for: call) { admin in
      call.mapDistinct(request.groups, by: { ExactText($0.name) }) { group in
        let offsets = Result { () throws(BrokerError) in
          let offsets = try admin.offsets(of: group.name, requiresStable: request.requiresStable)
          if let member = group.member { try admin.checkMember(member, epoch: group.memberEpoch, of: group.name) }
          return offsets
        }
        return WantedOffsets(name: group.name, topics: group.topics, offsets: offsets)
      } then: { groups in
        call.answer(OffsetFetchRequest.self, rows: groups.reduce(0) { $0 + $1.rows }) {
          .with { $0.groups = groups.map(Self.result) }
        }
      }
    }
  }

  private static func result(of group: WantedOffsets) -> OffsetFetchRequest.GroupResult {
    var result = OffsetFetchRequest.GroupResult.with { $0.name = group.name }
    switch group.offsets {
    case .success(let offsets): result.topics = results(in: group.topics ?? .init(offsets.partitions), offsets.offset)
    case .failure(let refusal):
      result.error = KafkaErrorCode(ofCoordinator: refusal)
      // A version 1 response has no top-level error, so each partition carries it.
      result.topics = results(in: group.topics ?? []) { _ throws(BrokerError) in throw refusal }
    }
    return result
  }

  private static func results(
    in topics: [TopicPartitions<Number<Int32>>], _ offset: (PartitionName) throws(BrokerError) -> CommittedOffset?
  ) -> [OffsetFetchRequest.TopicResult] {
    topics.uniqued(on: \.name).map { topic in
      TopicPartitions(name: topic.name, partitions: topic.partitions.uniqued(on: \.value)).map { index in
        var result = OffsetFetchRequest.PartitionResult.with { $0.index = index.value }
        do throws(BrokerError) {
          if let found = try offset(PartitionName(topic: topic.name, index: Int(index.value))) {
            (result.offset, result.leaderEpoch, result.metadata) = (
              found.offset, found.isCopied ? -1 : found.leaderEpoch, found.metadata
            )
          }
        } catch { result.error = KafkaErrorCode(ofCoordinator: error) }
        return result
      }
    }
  }
}
