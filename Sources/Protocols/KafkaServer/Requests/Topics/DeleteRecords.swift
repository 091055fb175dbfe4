import Authorization
import Broker
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  func deleteRecords(_ request: DeleteRecordsRequest, _ call: KafkaCall) {
    broker.catalog.confirmEnd { [self] unconfirmed in
      var starts: [PartitionNumber: Offset] = [:]
      call.mapPartitions(request.topics) { [self] topic, wanted in
        var result = DeleteRecordsRequest.PartitionResult.with { $0.index = wanted.index }
        do throws(KafkaFailure) {
          if let unconfirmed { throw KafkaFailure(unconfirmed) }
          let partition = try partition(wanted.index, of: topic, for: .deleteRecords, call)
          let start = try start(of: partition, at: wanted.offset)
          starts[partition.number] = max(start, starts[partition.number] ?? start)
          result.startOffset = Int64(start.rawValue)
        } catch { result.error = error.code }
        return result
      } then: { [self] topics in
        delete(before: starts, answering: topics, call)
      }
    }
  }

  private func delete(
    before starts: [PartitionNumber: Offset], answering topics: [TopicPartitions<DeleteRecordsRequest.PartitionResult>],
    _ call: KafkaCall
  ) {
    var topics = topics
    guard !starts.isEmpty else { return call.answer(DeleteRecordsRequest.self, .with { $0.topics = topics }) }
    broker.topicAdmin.deleteRecords(before: starts, for: call.caller) { outcome in
      if case .failure(let error) = outcome {
        let failure = KafkaFailure(ofChange: error)
        let code = failure.code == .notController ? .notLeaderOrFollower : failure.code
        topics = topics.map {
          $0.map { old in .with { ($0.index, $0.error) = (old.index, old.error == .none ? code : old.error) } }
        }
      }
      call.answer(DeleteRecordsRequest.self, .with { $0.topics = topics })
    }
  }

  /// Where a partition starts once the records before `offset` are deleted.
  private func start(of partition: Partition, at offset: Int64) throws(KafkaFailure) -> Offset {
    guard let extent = broker.topicAdmin.deletableExtent(of: partition) else {
      throw KafkaFailure(.policyViolation, "records of topic log and of compacted topics cannot be deleted")
    }
    if offset == ListOffsetsRequest.latest { return extent.end }
    guard offset >= 0, offset <= extent.end.rawValue else {
      throw KafkaFailure(.offsetOutOfRange, "the partition has no such offset")
    }
    return max(extent.start, Offset(UInt64(offset)))
  }
}
