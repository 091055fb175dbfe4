import Authorization
import Broker
import CommitLog
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface

extension KafkaHandlers {
  /// Older versions of ListOffsets have no leader epoch in their answer.
  private static let firstListingWithEpochs: Int16 = 4

  func listOffsets(_ request: ListOffsetsRequest, _ call: KafkaCall) {
    // Make sure that all earlier acknowledged writes are visible, in all partitions.
    confirmEnd(for: call) { [self] unconfirmed in
      call.work.compute(rows: request.topics.partitionCount()) {
        var request = request
        var repeated: Set<PartitionName> = []
        for index in request.topics.indices {
          let name = request.topics[index].name
          repeated.formUnion(
            request.topics[index].partitions.removeRepeated { PartitionName(topic: name, index: Int($0.index)) })
        }
        return (request, repeated)
      } then: { [self] request, repeated in
        listOffsets(request, repeated: repeated, unconfirmed: unconfirmed, call)
      }
    }
  }

  private func listOffsets(
    _ request: ListOffsetsRequest, repeated: Set<PartitionName>, unconfirmed: BrokerError?, _ call: KafkaCall
  ) {
    let term = cluster(for: call).term
    let allowance = OffsetEpochs.Allowance()
    let isolation: Isolation = request.readsCommitted ? .readCommitted : .readUncommitted
    call.inTurn(request.topics.flatMap { topic in topic.partitions.map { (topic.name, $0) } }) {
      [self] wanted, done in
      do throws(KafkaFailure) {
        if let unconfirmed { throw KafkaFailure(unconfirmed) }
        guard !repeated.contains(PartitionName(topic: wanted.0, index: Int(wanted.1.index))) else {
          throw .namedTwice("this partition")
        }
        if call.header.version < ListOffsetsRequest.firstVersion(with: wanted.1.time) {
          throw KafkaFailure(.unsupportedVersion, "this version cannot ask for timestamp \(wanted.1.time)")
        }
        find(
          wanted.1.time,
          in: try partition(wanted.1.index, of: wanted.0, isolation, for: .seeOffsets, call), term: term,
          allowance, call, done)
      } catch { done(.failure(error)) }
    } then: { (found: [FoundOffset]) in
      var rest = found[...]
      let topics = request.topics.map { topic in
        topic.map { wanted in
          ListOffsetsRequest.PartitionResult.with { result in
            result.index = wanted.index
            switch rest.removeFirst() {
            case .success((let offset, let time, let epoch)?):
              (result.offset, result.time, result.leaderEpoch) = (Int64(offset.rawValue), time, epoch)
            case .success(nil): break
            case .failure(let failure): result.error = failure.code
            }
          }
        }
      }
      call.answer(ListOffsetsRequest.self, .with { $0.topics = topics })
    }
  }

  private func find(
    _ time: Int64, in partition: Partition, term: Int32, _ allowance: OffsetEpochs.Allowance, _ call: KafkaCall,
    _ done: @escaping (FoundOffset) -> Void
  ) {
    guard let extent = partition.extent else { return done(.failure(KafkaFailure(ProduceError.partitionDeleted))) }
    func search(for time: Timestamp?) {
      TimestampSearch(
        partition, extent, for: time, by: call.caller, gate: broker.gate, isAbandoned: { call.isEnded },
        completion: { done($0.mapError { KafkaFailure($0) }) }
      ).advance()
    }
    func addEpoch(to found: Result<Offset?, KafkaFailure>) {
      guard case .success(let offset?) = found, call.header.version >= Self.firstListingWithEpochs else {
        return done(found.map { $0.map { ($0, -1, OffsetEpochs.unknown) } })
      }
      offsetEpochs.value.find(offset, in: partition.number, term: term, allowance) { done(.success((offset, -1, $0))) }
    }
    if time == ListOffsetsRequest.earliest || time == ListOffsetsRequest.latest {
      let offset = time == ListOffsetsRequest.earliest ? extent.start : extent.end
      broker.groups.noteAnswer(offset, of: partition.number, for: call.caller, clientID: call.header.client ?? "")
    }
    switch time {
    case ListOffsetsRequest.earliest: addEpoch(to: .success(extent.start))
    // As in Kafka, also where an open transaction of an earlier epoch begins here.
    case ListOffsetsRequest.latest: done(.success((extent.end, -1, term)))
    case ListOffsetsRequest.newest: search(for: nil)
    case ListOffsetsRequest.earliestLocal: findInTiers(of: partition, addEpoch) { $0.localStart }
    case ListOffsetsRequest.latestTiered: findInTiers(of: partition, addEpoch) { $0.lastStored }
    case ListOffsetsRequest.earliestPendingUpload: findInTiers(of: partition, addEpoch) { $0.nextUpload }
    case 0...:
      search(for: Timestamp(milliseconds: time))
    default: done(.failure(KafkaFailure(.unsupportedVersion, "timestamp \(time) is not supported")))
    }
  }

  private func findInTiers(
    of partition: Partition, _ done: @escaping (Result<Offset?, KafkaFailure>) -> Void,
    _ offset: @escaping (TierOffsets) -> Offset?
  ) {
    partition.tiers().assumeIsolated().whenComplete { result in
      switch result {
      case .success(let tiers?): done(.success(offset(tiers)))
      case .success(nil): done(.failure(KafkaFailure(ProduceError.partitionDeleted)))
      case .failure(let error): done(.failure(KafkaFailure(.storageError, "\(error)")))
      }
    }
  }
}

/// The time is in milliseconds; nil: there is no such record.
private typealias FoundOffset = Result<(offset: Offset, time: Int64, epoch: Int32)?, KafkaFailure>
