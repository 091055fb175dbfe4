import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeShareOffsets(_ request: DescribeShareGroupOffsetsRequest, _ call: KafkaCall) {
    broker.groups.administer(for: call.caller) { [self] groups in
      let admin = ShareGroupAdmin(broker.queues, groups)
      call.mapDistinct(request.groups, by: { ExactText($0.name) }) { group -> WantedStarts in
        WantedStarts(group: group, offsets: Result { () throws(BrokerError) in try admin.offsets(of: group.name) })
      } then: { [self] groups in
        let (catalog, epoch) = (broker.catalog.view, cluster(for: call).leaderEpoch)
        call.answer(DescribeShareGroupOffsetsRequest.self, rows: groups.reduce(0) { $0 + $1.rows }) {
          .with { $0.groups = groups.map { $0.result(in: catalog, leaderEpoch: epoch) } }
        }
      }
    }
  }
}

/// A group of the request, with its offsets or the reason why the caller does not get them.
private struct WantedStarts {
  typealias Request = DescribeShareGroupOffsetsRequest

  let group: Request.Group
  let offsets: Result<ShareGroupAdmin.Offsets, BrokerError>

  var rows: Int {
    let named: Int = group.topics.map { $0.count + $0.partitionCount() } ?? 0
    return 1 + named + ((try? offsets.get())?.rows ?? 0)
  }

  func result(in catalog: CatalogView, leaderEpoch: Int32) -> Request.GroupResult {
    var result = Request.GroupResult.with { $0.name = group.name }
    switch offsets {
    case .success(let offsets): result.topics = topics(of: offsets, in: catalog, leaderEpoch: leaderEpoch)
    case .failure(let error): result.refuse(KafkaFailure(ofCoordinator: error))
    }
    return result
  }

  private func topics(
    of offsets: ShareGroupAdmin.Offsets, in catalog: CatalogView, leaderEpoch: Int32
  ) -> [IdentifiedTopic<Request.PartitionResult>] {
    let started = offsets.partitions()
    let all: [TopicPartitions<Number<Int32>>] = started.sorted { $0.key < $1.key }.map { name, partitions in
      TopicPartitions(name: name, partitions: partitions.indices.map { Number(Int32($0)) })
    }
    return (group.topics ?? all).map { wanted in
      let (error, known) = (KafkaErrorCode(ofCoordinator: offsets.refusal(of: wanted.name)), started[wanted.name] ?? [])
      var topic = IdentifiedTopic<Request.PartitionResult>()
      (topic.name, topic.id) = (wanted.name, error == .none ? catalog.kafkaID(of: wanted.name) : KafkaID.none)
      topic.partitions = wanted.partitions.map { index in
        var partition = Request.PartitionResult()
        (partition.index, partition.error, partition.leaderEpoch) = (index.value, error, leaderEpoch)
        // As in Kafka, a partition that the group or the cluster lacks has no offset, and no error.
        guard known.indices.contains(Int(index.value)) else { return partition }
        let progress = known[Int(index.value)]
        (partition.startOffset, partition.lag) = (Int64(clamping: progress.start.rawValue), Int64(progress.unfinished))
        return partition
      }
      return topic
    }
  }
}

extension CatalogView {
  /// Returns ``KafkaID/none`` if there is no such topic.
  func kafkaID(of topic: String) -> KafkaID { lookUp(topic).map { KafkaID($0.listedID) } ?? KafkaID.none }
}
