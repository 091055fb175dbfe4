import Authorization
import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface

extension KafkaHandlers {
  /// No leader takes back what consumers have read, but a restore from a backup does. They notice when their epoch ends before their position.
  func findEpochEnds(_ request: OffsetForLeaderEpochRequest, _ call: KafkaCall) {
    confirmEnd(for: call) { [self] unconfirmed in
      let term = cluster(for: call).term
      call.inTurn(request.topics.flatMap { topic in topic.partitions.map { (topic.name, $0) } }) {
        [self] wanted, done in
        do throws(KafkaFailure) {
          if let unconfirmed { throw KafkaFailure(unconfirmed) }
          let partition = try partition(wanted.1.index, of: wanted.0, for: .seeEpochs, call)
          guard let extent = partition.extent, 0...term ~= wanted.1.leaderEpoch else { return done(.success(nil)) }
          guard wanted.1.leaderEpoch < term else { return done(.success(extent.end)) }
          run(EpochSearch(epoch: wanted.1.leaderEpoch, in: extent), in: partition, done)
        } catch { done(.failure(error)) }
      } then: { (ends: [EpochEnd]) in
        var rest = ends[...]
        let topics = request.topics.map { topic in
          topic.map { wanted in
            OffsetForLeaderEpochRequest.PartitionResult.with { result in
              result.index = wanted.index
              switch rest.removeFirst() {
              case .success(let end?):
                (result.leaderEpoch, result.endOffset) = (wanted.leaderEpoch, Int64(end.rawValue))
              case .success(nil): break
              case .failure(let failure): result.error = failure.code
              }
            }
          }
        }
        call.answer(OffsetForLeaderEpochRequest.self, .with { $0.topics = topics })
      }
    }
  }

  /// nil: there was no such epoch.
  private typealias EpochEnd = Result<Offset?, KafkaFailure>

  private func run(_ search: EpochSearch, in partition: Partition, _ done: @escaping (EpochEnd) -> Void) {
    guard let offset = search.next else { return done(.success(search.end)) }
    func proceed(_ batches: [StoredRecords]) {
      var search = search
      search.take(batches.lazy.compactMap(\.origin).first.map { .init(offsets: $0.offsets, epoch: $0.epoch) })
      run(search, in: partition, done)
    }
    // The smallest limit gives one batch.
    if let batches = partition.readCached(from: offset, maximumBytes: 1) { return proceed(batches) }
    partition.read(from: offset, maximumBytes: 1).assumeIsolated().whenComplete { result in
      switch result {
      case .success(let batches): proceed(batches)
      case .failure(let error): done(.failure(KafkaFailure(.storageError, "\(error)")))
      }
    }
  }
}
