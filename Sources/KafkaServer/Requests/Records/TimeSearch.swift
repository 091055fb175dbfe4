import Broker
import CommitLog
import KafkaProtocol
import NIOCore
import ReplicaInterface

/// Finds a record by the time that its producer gave it. The log's index only tells when batches were appended; from there on they are read.
final class TimeSearch {
  /// The time is in milliseconds; nil: there is no such record.
  typealias Found = Result<(offset: Offset, time: Int64)?, KafkaFailure>

  private static let readBytes = 1 << 20
  /// Of records in object storage, where the largest timestamp of a year would take hours to find.
  private static let maximumStoredBytes = 256 << 20
  /// How far a producer's clock may be ahead of the leader's for its records to be found.
  private static let clockSkew = Duration.seconds(60)

  private let partition: Partition
  private let extent: LogExtent
  private let time: Timestamp?
  private let call: KafkaCall
  private let completion: (Found) -> Void
  private var storedBytes = 0
  private var best: (offset: Offset, time: Timestamp)?

  /// - Parameter time: the first record of then or later is wanted; nil: the one with the largest time.
  init(
    _ partition: Partition, _ extent: LogExtent, for time: Timestamp?, _ call: KafkaCall,
    _ completion: @escaping (Found) -> Void
  ) {
    self.partition = partition
    self.extent = extent
    self.time = time
    self.call = call
    self.completion = completion
  }

  func start(now: Timestamp) {
    guard let time else { return search(from: extent.start) }
    after(partition.offset(at: min(time, now).advanced(by: .zero - Self.clockSkew))) { self.search(from: $0) }
  }

  private func after<Value: Sendable>(_ work: EventLoopFuture<Value>, _ next: @escaping (Value) -> Void) {
    work.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let value): if !self.call.isEnded { next(value) }
      case .failure(let error): self.completion(.failure(KafkaFailure(.storageError, "\(error)")))
      }
    }
  }

  private func finish() { completion(.success(best.map { ($0.offset, $0.time.milliseconds) })) }

  private func search(from offset: Offset) {
    guard offset < extent.end else { return finish() }
    guard storedBytes <= Self.maximumStoredBytes else {
      let why = "the search would read more than \(Self.maximumStoredBytes >> 20) MiB from object storage"
      return completion(.failure(KafkaFailure(.policyViolation, why)))
    }
    after(partition.read(from: offset, maximumBytes: Self.readBytes)) { batches in
      if self.partition.isStored(offset) { self.storedBytes += batches.reduce(0) { $0 + $1.byteCount } }
      guard let next = batches.last?.nextOffset else {
        return self.completion(.failure(KafkaFailure(.storageError, "the records were removed during the search")))
      }
      self.search(in: batches[...], then: next)
    }
  }

  private func search(in batches: ArraySlice<StoredRecords>, then next: Offset) {
    guard let index = batches.firstIndex(where: { $0.mayHaveRecord(timed: isBetter) }) else {
      return search(from: next)
    }
    after(partition.open(batches[index])) { [self] records in
      var records = records
      while let (offset, record) = records.next() {
        guard extent.contains(offset), isBetter(record.timestamp) else { continue }
        best = (offset, record.timestamp)
        if time != nil { return finish() }
      }
      search(in: batches[(index + 1)...], then: next)
    }
  }

  private func isBetter(_ found: Timestamp) -> Bool { time.map { found >= $0 } ?? best.map { found > $0.time } ?? true }
}
