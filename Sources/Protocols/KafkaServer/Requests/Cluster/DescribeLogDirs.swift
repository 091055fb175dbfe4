import Authorization
import Broker
import CommitLog
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  func describeLogDirs(_ request: DescribeLogDirsRequest, _ call: KafkaCall) {
    if let refusal = refusal(of: .seeReplicas, call) {
      return call.answer(DescribeLogDirsRequest.self, .with { $0.error = refusal.code })
    }
    broker.catalog.confirmEnd { [self] _ in
      broker.diskUsage.measure { [self] measurement in
        guard !call.isEnded else { return }
        let (path, caller, isKnown) = (broker.diskUsage.path, call.caller, broker.catalog.table != nil)
        let catalog = broker.catalog.view
        let rows = catalog.table.partitions.count + (request.topics?.partitionCount() ?? 0)
        call.answer(DescribeLogDirsRequest.self, rows: rows) {
          var result = DescribeLogDirsRequest.LogDirectory()
          result.path = path
          if let measurement {
            if isKnown {
              result.topics = Self.sizes(of: request.topics, measurement.log.partitionBytes, catalog, caller)
            }
          } else {
            result.error = .storageError
          }
          // As over gRPC, the disk as a whole is for those who monitor the cluster.
          if let volume = measurement?.volume, catalog.gate.allows(.monitorCluster, to: caller) {
            (result.totalBytes, result.usableBytes) = (Int64(clamping: volume.all), Int64(clamping: volume.free))
          }
          return .with { $0.directories = [result] }
        }
      }
    }
  }

  /// Partitions that do not exist, or that the caller may not see, are left out.
  private static func sizes(
    of wanted: [TopicPartitions<Number<Int32>>]?, _ bytes: [PartitionNumber: UInt64], _ catalog: CatalogView,
    _ caller: Caller
  ) -> [TopicPartitions<DescribeLogDirsRequest.Partition>] {
    let named = wanted?.flatMap { topic in topic.partitions.map { (topic: topic.name, index: Int($0.value)) } }
    return catalog.partitions(named, shownTo: caller).map { topic, partitions in
      TopicPartitions(
        name: topic.rawValue,
        partitions: partitions.map { index, number in
          DescribeLogDirsRequest.Partition.with {
            ($0.index, $0.bytes) = (Int32(index), Int64(clamping: bytes[number] ?? 0))
          }
        })
    }
  }
}
