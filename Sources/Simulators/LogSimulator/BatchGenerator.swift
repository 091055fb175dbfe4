import LogFormat
import NIOCore
import ReplicatedState
import SimulatorCore
import TestSupport

/// Batches of all kinds, each one different from every other.
struct BatchGenerator: Sendable {
  private var term = Term(1)
  private var time: Int64 = 1_000_000
  private var number = 0
  /// Next sequence of each producer and its epoch.
  private var producers: [UInt64: (epoch: UInt16, sequence: UInt64)] = [:]
  private let largestValue: Int
  private let versions: VersionPlan

  /// Whether the log gets topics at some time.
  private var hasTopics: Bool { versions.supported >= .topics }

  init(largestValue: Int, versions: VersionPlan) {
    self.largestValue = largestValue
    self.versions = versions
  }

  /// - Parameter history: all batches before `end`.
  mutating func batches(
    _ count: Int, after end: LogEnd, history: some Sequence<RecordBatch>, _ random: inout SeededGenerator
  ) -> [RecordBatch] {
    var end = end
    var state = DerivedState()
    if hasTopics { for batch in history { state.apply(batch) } }
    return (0..<count).map { _ in
      let batch = self.batch(after: end, state, &random)
      if hasTopics { state.apply(batch) }
      end = LogEnd(nextIndex: batch.index.advanced(by: 1), nextOffset: batch.nextOffset, lastTerm: batch.term)
      return batch
    }
  }

  private mutating func batch(
    after end: LogEnd, _ state: DerivedState, _ random: inout SeededGenerator
  ) -> RecordBatch {
    number += 1
    // A clock that mostly goes on, and sometimes back.
    time += Int64.random(in: -200...1000, using: &random)
    if Int.random(in: 0..<8, using: &random) == 0 { term = term.advanced(by: Int.random(in: 1...3, using: &random)) }
    term = max(term, end.lastTerm)
    let timestamp = Timestamp(microseconds: time)
    let ofTopics =
      versionEntry(after: state, &random)
      ?? (Bool.random(using: &random) ? topicEntry(after: state, timestamp, &random) : nil)
    let batch: RecordBatch =
      if let ofTopics { ofTopics } else {
        switch Int.random(in: 0..<10, using: &random) {
        case 0: .noOperation(timestamp: timestamp)
        case 1:
          RecordBatch(kind: .configuration, payload: ByteBuffer(string: "members \(number)"), timestamp: timestamp)
        case 2:
          .retention(from: Offset(UInt64.random(in: 0...end.nextOffset.rawValue, using: &random)), timestamp: timestamp)
        case 3...4: records(of: producer(&random), timestamp, &random)
        default: records(of: .none, timestamp, &random)
        }
      }
    return batch.stamped(index: end.nextIndex, term: term, baseOffset: end.nextOffset, appendTime: timestamp)
  }

  /// The initial version begins with the first entry, and a raise follows at some time.
  private func versionEntry(after state: DerivedState, _ random: inout SeededGenerator) -> RecordBatch? {
    if state.clusterVersion < versions.initial { return RecordBatch(clusterVersion: versions.initial) }
    guard state.clusterVersion < versions.supported, Int.random(in: 0..<8, using: &random) == 0 else { return nil }
    return RecordBatch(clusterVersion: versions.supported)
  }

  /// Generates an entry that changes topics, groups or transactions, or holds records of several topics.
  private mutating func topicEntry(
    after state: DerivedState, _ timestamp: Timestamp, _ random: inout SeededGenerator
  ) -> RecordBatch? {
    guard state.clusterVersion >= .topics else { return nil }
    let partitions = state.topics.partitions.map(\.number)
    if Int.random(in: 0..<6, using: &random) == 0 {
      return .groupChanges(groupChanges(partitions, &random), timestamp: timestamp)
    }
    if Int.random(in: 0..<3, using: &random) == 0 { return transactionEntry(after: state, timestamp, &random) }
    guard !partitions.isEmpty, Int.random(in: 0..<5, using: &random) > 0 else {
      return topicChange(in: state.topics, &random).map { .topicChange($0, timestamp: timestamp) }
    }
    var ends: [PartitionNumber: Offset] = [:]
    var parts: [(partition: PartitionNumber, batch: TopicBatch)] = []
    for _ in 0..<Int.random(in: 1...4, using: &random) {
      guard let partition = partitions.randomElement(using: &random) else { break }
      let base = ends[partition] ?? state.topics.partition(partition)?.nextOffset ?? Offset(0)
      var builder = TopicBatch.Builder()
      for record in 0..<Int.random(in: 1...3, using: &random) {
        let padding = Int.random(in: 0...largestValue / 8, using: &random)
        let value = ByteBuffer(string: "\(number).\(record)" + String(repeating: "y", count: padding))
        builder.append(TopicRecord(key: ByteBuffer(string: "\(partition)"), value: value, timestamp: timestamp))
      }
      ends[partition] = base.advanced(by: builder.count)
      var batch = builder.finish()
      batch.stamp(baseOffset: base, term: Term(0))
      parts.append((partition, batch))
    }
    return RecordBatch(topics: parts)
  }

  /// The next step of a transactional producer.
  private func transactionEntry(
    after state: DerivedState, _ timestamp: Timestamp, _ random: inout SeededGenerator
  ) -> RecordBatch? {
    func entry(_ request: TransactionRequest) -> RecordBatch? {
      TransactionPlanner(state, now: timestamp, maximumEntryBytes: .max).plan(request, of: "writer").entries.first
    }
    guard let session = state.transactions.sessions["writer"] else {
      return entry(.start(current: nil, timeoutMilliseconds: 1, unusedID: 1))
    }
    let producer = session.producer
    guard let partition = session.partitions.sorted().randomElement(using: &random).flatMap(state.topics.partition)
    else {
      return entry(.add(producer, Set(state.topics.partitions.prefix(2).map(\.number))))
    }
    switch Int.random(in: 0..<6, using: &random) {
    case 0, 1: return entry(.end(producer, commits: Bool.random(using: &random)))
    case 2: return entry(.move(producer, group: "group0", [partition.number: .init(offset: Int64(number))]))
    default:
      var builder = TopicBatch.Builder(producer: TopicProducer(id: producer.id, epoch: producer.epoch, sequence: 0))
      builder.append(TopicRecord(value: ByteBuffer(string: "\(number)"), timestamp: timestamp))
      return RecordBatch(
        topics: [(partition.number, builder.finish().transactional)], baseOffsets: [partition.nextOffset])
    }
  }

  private func groupChanges(_ partitions: [PartitionNumber], _ random: inout SeededGenerator) -> GroupChanges {
    GroupChanges(
      (0..<Int.random(in: 1...3, using: &random)).map { _ in
        let place = CommittedOffset(offset: Int64(number), metadata: "read by \(number)")
        let change: GroupChange =
          switch Int.random(in: 0..<6, using: &random) {
          case 0: .delete
          case 1: .forget(partitions.suffix(2))
          case 2: .generation(ByteBuffer(string: "generation \(number)"))
          default: .offsets([partitions.randomElement(using: &random) ?? .log: place])
          }
        return ("group\(Int.random(in: 0..<4, using: &random))", change)
      })
  }

  private func topicChange(in topics: TopicTable, _ random: inout SeededGenerator) -> TopicChange? {
    if let topic = topics.topicsByName.randomElement(using: &random), Int.random(in: 0..<3, using: &random) == 0 {
      return Bool.random(using: &random)
        ? .delete(id: topic.id) : .alter(id: topic.id, partitions: topic.partitions.count + 1, settings: nil)
    }
    guard let name = try? TopicName("topic\(number % 5)") else { return nil }
    return .create(
      id: TopicID(high: 0, low: UInt64(number)), name: name, partitions: Int.random(in: 1...3, using: &random),
      settings: TopicSettings())
  }

  private func producer(_ random: inout SeededGenerator) -> Producer {
    let id = UInt64.random(in: 1...4, using: &random)
    let known = producers[id] ?? (0, 0)
    return Producer(id: id, epoch: known.epoch, sequence: known.sequence)
  }

  private mutating func records(
    of producer: Producer, _ timestamp: Timestamp, _ random: inout SeededGenerator
  ) -> RecordBatch {
    var builder = RecordBatch.Builder(producer: producer)
    let isLarge = Int.random(in: 0..<6, using: &random) == 0
    let count = isLarge ? Int.random(in: 8...40, using: &random) : Int.random(in: 1...4, using: &random)
    for record in 0..<count {
      let padding = Int.random(in: 0...largestValue / count, using: &random)
      builder.append(
        ByteBuffer(string: "\(number).\(record)" + String(repeating: "x", count: padding)), timestamp: timestamp)
    }
    if producer.id != 0 {
      let isRestarted = Int.random(in: 0..<6, using: &random) == 0
      producers[producer.id] =
        isRestarted ? (producer.epoch + 1, 0) : (producer.epoch, producer.sequence + UInt64(count))
    }
    return builder.finish()
  }
}
