import KafkaClient
import LogFormat
import NIOCore
import ReplicatedState

/// Turns the batches of one fetch into batches that cover every offset once.
///
/// Aborted records and markers become empty batches. So do gaps, but only before a batch that the source has shown.
struct FetchTranslation {
  private(set) var batches: [TopicBatch] = []
  /// The source's leader epoch of the first batch, if it has one.
  private(set) var firstEpoch: Int32?
  /// Whether compaction has removed a record among these offsets.
  private(set) var showsCompaction = false
  /// Why the next batch cannot be copied.
  private(set) var problem: String?

  /// Behind the last of ``batches``.
  private var next: Offset
  /// Offsets from ``next`` up to here have no record. With the epoch of the batch that has shown it.
  private var hole: (end: Offset, epoch: Int32)?
  private var budget: Int
  private let maximumBatchBytes: Int

  init(_ fetched: KafkaFetched, from start: Offset, budget: Int, maximumBatchBytes: Int) {
    (next, self.budget, self.maximumBatchBytes) = (start, budget, maximumBatchBytes)
    var (bytes, aborts) = (fetched.batches, AbortTracker(fetched.aborted))
    do throws(TopicBatchError) {
      while self.budget > 0, problem == nil, let batch = try ForeignBatch(from: &bytes),
        Int64(batch.offsets.upperBound.rawValue) <= fetched.stableEnd
      {
        let isAborted = aborts.isAborted(batch)
        if batch.offsets.upperBound > seen { try add(batch, isAborted: isAborted) }
      }
    } catch .notABatch(let magic) where magic < 2 {
      problem =
        "the record at offset \(seen) has format \(magic), from before Kafka 0.11: let it expire, delete it with "
        + "kafka-delete-records, or copy this topic with MirrorMaker 2"
    } catch {
      problem = "the source's batch at offset \(seen) is \(error): check its segment with kafka-dump-log"
    }
    coverHole()
  }

  private var seen: Offset { hole?.end ?? next }

  private mutating func add(_ batch: ForeignBatch, isAborted: Bool) throws(TopicBatchError) {
    if firstEpoch == nil, batch.leaderEpoch >= 0 { firstEpoch = batch.leaderEpoch }
    if batch.offsets.lowerBound > seen || batch.hasHoles { showsCompaction = true }
    for kept in isAborted ? [] : try batch.storable(from: seen) {
      guard kept.byteCount <= maximumBatchBytes else {
        problem = "the batch at offset \(kept.baseOffset) \(MirrorPlanner.problem(ofBatchBytes: kept.byteCount))"
        return
      }
      if kept.baseOffset > seen { hole = (kept.baseOffset, batch.leaderEpoch) }
      coverHole()
      guard budget > 0, next == kept.baseOffset else { return }
      append(kept)
    }
    if batch.offsets.upperBound > seen { hole = (batch.offsets.upperBound, batch.leaderEpoch) }
  }

  /// As far as the budget goes.
  private mutating func coverHole() {
    guard let (end, epoch) = hole.take() else { return }
    while next < end, budget > 0 {
      let span = min(end.rawValue - next.rawValue, TopicBatch.maximumSpan)
      append(TopicBatch(covering: next..<next.advanced(by: span), leaderEpoch: epoch))
    }
  }

  private mutating func append(_ batch: TopicBatch) {
    batches.append(batch)
    (next, budget) = (batch.nextOffset, budget - batch.byteCount)
  }
}

/// As in Kafka's consumers: a producer's batches are aborted from the offset that the broker lists up to its abort marker.
private struct AbortTracker {
  /// The latest first.
  private var upcoming: [(producer: Int64, firstOffset: Int64)]
  private var aborted: Set<Int64> = []

  init(_ listed: [(producer: Int64, firstOffset: Int64)]) {
    upcoming = listed.sorted { $0.firstOffset > $1.firstOffset }
  }

  mutating func isAborted(_ batch: ForeignBatch) -> Bool {
    guard let producer = batch.transactionalProducer else { return false }
    while let next = upcoming.last, next.firstOffset < Int64(batch.offsets.upperBound.rawValue) {
      aborted.insert(upcoming.removeLast().producer)
    }
    if batch.marker?.commits == false { aborted.remove(producer) }
    return aborted.contains(producer)
  }
}
