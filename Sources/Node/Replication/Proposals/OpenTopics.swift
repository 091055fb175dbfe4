import LogFormat
import ReplicaInterface
import ReplicatedState

/// The records that the calls in one turn of the event loop append to topics. They become one log entry, however many
/// partitions they span: with an entry for each, a thousand topics would cost a thousand times as much as one.
///
/// A value type without I/O. `Completion` is what the shell calls when the entry's fate is known.
struct OpenTopics<Completion> {
  /// A call, and where in the entry its records are.
  private struct Call {
    var completion: Completion
    var parts: [Part]

    struct Part {
      var batch: Int
      var first: UInt32
      var count: UInt32
    }
  }

  private struct OpenBatch {
    var partition: PartitionNumber
    var producer: TopicProducer?
    var builder: TopicBatch.Builder
    /// Instead of what the builder would make.
    var finished: TopicBatch?

    var count: UInt32 { finished?.count ?? builder.count }

    mutating func finish() -> TopicBatch { finished ?? builder.finish() }
  }

  private var batches: [OpenBatch] = []
  /// The batch of each partition that its calls share: of those that do not number their records.
  private var shared: [PartitionNumber: Int] = [:]
  /// The idempotent producers that have a batch here.
  private var pairs: Set<TopicProducers.Pair> = []
  private var calls: [Call] = []
  /// The size of the entry so far.
  private(set) var byteCount = 0

  var isEmpty: Bool { calls.isEmpty }

  /// An empty one with capacity for as much, which the next turn is likely to need.
  func successor() -> Self {
    var next = Self()
    next.batches.reserveCapacity(batches.count)
    next.shared.reserveCapacity(shared.count)
    next.pairs.reserveCapacity(pairs.count)
    next.calls.reserveCapacity(calls.count)
    return next
  }

  /// Whether the producer has a batch here for that partition: whether another one is a retry cannot be told before that is in the log.
  func holds(_ producer: TopicProducer, in partition: PartitionNumber) -> Bool {
    pairs.contains(.init(producer: producer.id, partition: partition))
  }

  mutating func append(_ writes: [TopicWrite], _ completion: Completion) {
    calls.append(Call(completion: completion, parts: writes.map { append($0) }))
  }

  private mutating func append(_ write: TopicWrite) -> Call.Part {
    if let producer = write.producer { pairs.insert(.init(producer: producer.id, partition: write.partition)) }
    switch write.contents {
    case .batch(let batch):
      batches.append(
        OpenBatch(
          partition: write.partition, producer: write.producer, builder: .unused, finished: batch))
      byteCount += RecordBatch.topicOverheadBytes + batch.byteCount
      // Later records for the partition must follow this batch.
      shared[write.partition] = nil
      return Call.Part(batch: batches.count - 1, first: 0, count: batch.count)
    case .records(let records):
      let index = batch(for: write, expecting: records)
      let first = batches[index].builder.count
      byteCount -= batches[index].builder.byteCount
      for record in records { batches[index].builder.append(record) }
      byteCount += batches[index].builder.byteCount
      return Call.Part(batch: index, first: first, count: UInt32(records.count))
    }
  }

  private mutating func batch(for write: TopicWrite, expecting records: [TopicRecord]) -> Int {
    if write.producer == nil, let index = shared[write.partition] { return index }
    let bytes = records.reduce(0) { $0 + $1.byteCount + TopicRecord.overheadBytes }
    batches.append(
      OpenBatch(
        partition: write.partition, producer: write.producer,
        builder: TopicBatch.Builder(producer: write.producer, capacity: bytes)))
    byteCount += RecordBatch.topicOverheadBytes
    if write.producer == nil { shared[write.partition] = batches.count - 1 }
    return batches.count - 1
  }

  consuming func takeCompletions() -> [Completion] { calls.map(\.completion) }

  /// The entry, and where the records of each call are.
  struct Closed {
    var entry: RecordBatch
    var calls: [(completion: Completion, results: [AppendResult])]
    var records: Int
  }

  /// Call it once. Not `consuming`: the caller would keep a reference, and each batch would be copied.
  ///
  /// - Parameter next: the offset that each partition's next record gets.
  mutating func close(next: ([PartitionNumber]) -> [Offset]) -> Closed {
    var bases = next(batches.map(\.partition))
    // Only then can a partition have several batches.
    if shared.count < batches.count {
      var ends = [PartitionNumber: Offset](minimumCapacity: batches.count)
      for (index, batch) in batches.enumerated() {
        bases[index] = ends[batch.partition] ?? bases[index]
        ends[batch.partition] = bases[index].advanced(by: batch.count)
      }
    }
    let records = batches.reduce(0) { $0 + Int($1.count) }
    let parts = batches.indices.map { (partition: batches[$0].partition, batch: batches[$0].finish()) }
    let calls = calls.map { call in
      let results = call.parts.map { part in
        AppendResult(
          partition: parts[part.batch].partition, offset: bases[part.batch].advanced(by: part.first), count: part.count)
      }
      return (completion: call.completion, results: results)
    }
    return Closed(entry: RecordBatch(topics: parts, baseOffsets: bases), calls: calls, records: records)
  }
}

extension TopicBatch.Builder {
  /// Finished batches share it, because a new builder allocates its buffer.
  fileprivate static let unused = Self()
}
