import Authorization
import CommitLog
import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  func listOffsets(_ request: ListOffsetsRequest, _ call: KafkaCall) {
    // What was acknowledged before is there, in all partitions.
    confirmEnd { [self] unconfirmed in
      let epoch = cluster(for: call).term
      call.inTurn(request.topics.flatMap { topic in topic.partitions.map { (topic.name, $0) } }) {
        [self] wanted, done in
        do throws(KafkaFailure) {
          if let unconfirmed { throw unconfirmed }
          let number = try partition(wanted.1.index, of: wanted.0, for: .consume, call)
          find(wanted.1.time, in: reader(of: number, readsCommitted: request.readsCommitted), call, done)
        } catch { done(.failure(error)) }
      } then: { (found: [TimeSearch.Found]) in
        var rest = found[...]
        let topics = request.topics.map { topic in
          topic.map { wanted in
            ListOffsetsRequest.PartitionResult.with { result in
              result.index = wanted.index
              switch rest.removeFirst() {
              case .success((let offset, let time)?):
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
  }

  private func find(
    _ time: Int64, in reader: any PartitionReader, _ call: KafkaCall, _ done: @escaping (TimeSearch.Found) -> Void
  ) {
    guard let extent = reader.extent else { return done(.failure(KafkaFailure(ProduceError.partitionDeleted))) }
    switch time {
    case ListOffsetsRequest.earliest: done(.success((extent.start, -1)))
    case ListOffsetsRequest.latest: done(.success((extent.end, -1)))
    case ListOffsetsRequest.newest: TimeSearch(reader, extent, for: nil, call, done).start(now: environment.time)
    case 0...: TimeSearch(reader, extent, for: Timestamp(milliseconds: time), call, done).start(now: environment.time)
    default: done(.failure(KafkaFailure(.unsupportedVersion, "timestamp \(time) is not supported")))
    }
  }

  /// No leader takes back what consumers have read, but a restore from a backup does. They notice when their epoch ends before their position.
  func findEpochEnds(_ request: OffsetForLeaderEpochRequest, _ call: KafkaCall) {
    confirmEnd { [self] unconfirmed in
      let term = cluster(for: call).term
      call.inTurn(request.topics.flatMap { topic in topic.partitions.map { (topic.name, $0) } }) {
        [self] wanted, done in
        do throws(KafkaFailure) {
          if let unconfirmed { throw unconfirmed }
          let reader = reader(
            of: try partition(wanted.1.index, of: wanted.0, for: .consume, call), readsCommitted: false)
          guard let extent = reader.extent, 0...term ~= wanted.1.leaderEpoch else { return done(.success(nil)) }
          guard wanted.1.leaderEpoch < term else { return done(.success(extent.end)) }
          run(EpochSearch(epoch: wanted.1.leaderEpoch, in: extent), in: reader, done)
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

  private func run(_ search: EpochSearch, in reader: any PartitionReader, _ done: @escaping (EpochEnd) -> Void) {
    guard let offset = search.next else { return done(.success(search.end)) }
    func proceed(_ batches: [StoredRecords]) {
      var search = search
      search.take(batches.compactMap(EpochSearch.Batch.init).first)
      run(search, in: reader, done)
    }
    // The smallest limit gives one batch.
    if let batches = reader.readCached(from: offset, maximumBytes: 1) { return proceed(batches) }
    reader.read(from: offset, maximumBytes: 1).assumeIsolated().whenComplete { result in
      switch result {
      case .success(let batches): proceed(batches)
      case .failure(let error): done(.failure(KafkaFailure(.storageError, "\(error)")))
      }
    }
  }
}

extension EpochSearch.Batch {
  /// nil for an empty batch, which only stands for a gap.
  fileprivate init?(_ stored: StoredRecords) {
    switch stored {
    case .topic(let batch), .aborted(let batch):
      guard batch.count > 0 else { return nil }
      self.init(offsets: batch.baseOffset..<batch.nextOffset, epoch: batch.leaderEpoch)
    case .log(let batch):
      self.init(offsets: batch.baseOffset..<batch.nextOffset, epoch: Int32(clamping: batch.term.rawValue))
    }
  }
}

/// Finds a record by the time that its producer gave it. The log's index only tells when batches were appended; from there on they are read.
private final class TimeSearch {
  /// The time is in milliseconds; nil: there is no such record.
  typealias Found = Result<(offset: Offset, time: Int64)?, KafkaFailure>

  private static let readBytes = 1 << 20
  /// How far a producer's clock may be ahead of the leader's for its records to be found.
  private static let clockSkew = Duration.seconds(60)

  private let reader: any PartitionReader
  private let extent: LogExtent
  private let time: Timestamp?
  private let call: KafkaCall
  private let completion: (Found) -> Void
  private var best: (offset: Offset, time: Timestamp)?

  /// - Parameter time: the first record of then or later is wanted; nil: the one with the largest time.
  init(
    _ reader: any PartitionReader, _ extent: LogExtent, for time: Timestamp?, _ call: KafkaCall,
    _ completion: @escaping (Found) -> Void
  ) {
    self.reader = reader
    self.extent = extent
    self.time = time
    self.call = call
    self.completion = completion
  }

  func start(now: Timestamp) {
    guard let time else { return search(from: extent.start) }
    after(reader.offset(at: min(time, now).advanced(by: .zero - Self.clockSkew))) { self.search(from: $0) }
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
    after(reader.read(from: offset, maximumBytes: Self.readBytes)) { batches in
      guard let next = batches.last?.nextOffset else {
        return self.completion(.failure(KafkaFailure(.storageError, "the records were removed during the search")))
      }
      self.search(in: batches[...], then: next)
    }
  }

  private func search(in batches: ArraySlice<StoredRecords>, then next: Offset) {
    guard let place = batches.firstIndex(where: mayHaveBetter) else { return search(from: next) }
    after(reader.open(batches[place])) { [self] records in
      var records = records
      while let (offset, record) = records.next() {
        guard extent.contains(offset), isBetter(record.timestamp) else { continue }
        best = (offset, record.timestamp)
        if time != nil { return finish() }
      }
      search(in: batches[(place + 1)...], then: next)
    }
  }

  private func isBetter(_ found: Timestamp) -> Bool { time.map { found >= $0 } ?? best.map { found > $0.time } ?? true }

  private func mayHaveBetter(_ stored: StoredRecords) -> Bool {
    switch stored {
    // sarama leaves the maximum unset.
    case .topic(let batch):
      !batch.isControl && (batch.maximumTimestamp < batch.firstTimestamp || isBetter(batch.maximumTimestamp))
    case .aborted: false
    case .log(let batch): isBetter(batch.appendTime)
    }
  }
}
