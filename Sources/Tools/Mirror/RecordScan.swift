import KafkaClient
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// Looks for the source's records that this cluster would not take. A value without I/O.
struct RecordScan {
  /// For each topic, the first reason why its copy would stall.
  private(set) var problems: [String: String] = [:]
  /// For each topic, the first record that is copied, but that no producer could send here.
  private(set) var largeRecords: [String: String] = [:]
  private(set) var bytes = 0
  /// The number of partitions that were not read to their end.
  private(set) var unfinished = 0

  private let view: MirrorView
  private let bytesOfEach: Int
  private var read: [KafkaPartition: Int] = [:]

  /// It is shown all batches.
  var inspector: (any RecordInspector)?
  /// The `max.message.bytes` of the topics that have one, which lets their producers send larger records.
  var topicLimits: [String: Int] = [:]

  init(_ view: MirrorView, bytesOfEach: Int) { (self.view, self.bytesOfEach) = (view, bytesOfEach) }

  mutating func fail(_ partition: KafkaPartition, _ problem: String) {
    problems[partition.topic] = problems[partition.topic] ?? "partition \(partition.index): \(problem)"
  }

  mutating func giveUp() { unfinished += 1 }

  /// - Returns: the offset to read next; nil: the partition needs no more reading.
  mutating func take(_ fetched: KafkaFetched, at position: KafkaPosition) -> Int64? {
    let (name, start) = (position.partition, Offset(UInt64(clamping: position.offset)))
    let found = FetchTranslation(fetched, from: start, budget: .max, maximumBatchBytes: view.maximumBatchBytes)
    bytes += fetched.batches.readableBytes
    inspector?.note(found.batches, of: name.topic)
    for batch in found.batches {
      read[name, default: 0] += batch.byteCount
      do { try inspect(batch, of: name) } catch { fail(name, "the batch at offset \(batch.baseOffset) is \(error)") }
    }
    if let problem = found.problem { fail(name, problem) }
    let next = found.batches.last.map { Int64($0.nextOffset.rawValue) } ?? position.offset
    guard next < fetched.stableEnd else { return nil }
    guard found.problem == nil, read[name, default: 0] < bytesOfEach else {
      giveUp()
      return nil
    }
    return next
  }

  private mutating func inspect(_ batch: TopicBatch, of partition: KafkaPartition) throws {
    let limit = max(view.maximumRecordBytes ?? .max, min(topicLimits[partition.topic] ?? 0, view.maximumBatchBytes))
    guard batch.codec != .none || batch.byteCount > limit else { return }
    guard let (offset, record) = try batch.records.first(where: { $0.record.byteCount > limit }),
      largeRecords[partition.topic] == nil
    else { return }
    largeRecords[partition.topic] =
      "partition \(partition.index): the record at offset \(offset) has \(record.byteCount) bytes. It is copied, but its producer "
      + "would be refused here: set --max-record-bytes of all servers to that or more"
  }
}

extension MirrorLink {
  private static let scannedAtOnce = 16
  private static let scanFetchBytes = (64 << 10)...(1 << 20)
  /// Fetches in a row that bring nothing, as while a quota holds the client, before the first partition is given up.
  private static let mostEmptyFetches = 20
  private static let scanNoteInterval = Duration.seconds(5)

  /// Reads each partition from its start, and about `bytes` in all.
  func scan(
    _ topics: [KafkaClusterView.Topic], bytes: Int, _ view: MirrorView, topicLimits: [String: Int] = [:]
  ) async throws -> RecordScan {
    let names = topics.flatMap { topic in topic.leaders.indices.map { KafkaPartition(topic.name, Int32($0)) } }
    let starts = names.isEmpty ? [:] : try await source.offsets(.start, of: names)
    let share = max(1, bytes / max(1, names.count))
    var (scan, positions) = (RecordScan(view, bytesOfEach: share), [Int32: [KafkaPosition]]())
    scan.inspector = options.inspector
    scan.topicLimits = topicLimits
    for topic in topics {
      for (index, leader) in topic.leaders.enumerated() {
        let partition = KafkaPartition(topic.name, Int32(index))
        switch (leader, starts[partition]) {
        case (let leader?, .success(let start)?):
          positions[leader, default: []].append(KafkaPosition(partition, topicID: topic.id, offset: start))
        case (_, .failure(let error)?): scan.fail(partition, error.description)
        default: scan.fail(partition, "it has no leader at the source")
        }
      }
    }
    let fetchBytes = min(max(share, Self.scanFetchBytes.lowerBound), Self.scanFetchBytes.upperBound)
    var told = ContinuousClock.now
    for (broker, all) in positions.sorted(by: { $0.key < $1.key }) {
      var (waiting, active, emptyFetches) = (all[...], [KafkaPosition](), 0)
      while true {
        while active.count < Self.scannedAtOnce, let next = waiting.popFirst() { active.append(next) }
        guard let first = active.first else { break }
        let answers = try await source.fetch(
          active, from: broker, maximumBytes: active.count * fetchBytes, maximumPartitionBytes: fetchBytes, wait: .zero)
        active = active.compactMap { Self.advance($0, by: answers[$0.partition], &scan) }
        emptyFetches = active.first == first ? emptyFetches + 1 : 0
        if emptyFetches == Self.mostEmptyFetches {
          active.removeFirst()
          scan.giveUp()
          emptyFetches = 0
        }
        guard .now - told >= Self.scanNoteInterval else { continue }
        options.note("read \(scan.bytes / 1_000_000) MB of records")
        told = .now
      }
    }
    return scan
  }

  /// - Returns: nil if the partition needs no more reading.
  private static func advance(
    _ position: KafkaPosition, by answer: Result<KafkaFetched, KafkaClientError>?, _ scan: inout RecordScan
  ) -> KafkaPosition? {
    switch answer {
    case nil: return position
    case .success(let fetched)?:
      return scan.take(fetched, at: position).map {
        KafkaPosition(position.partition, topicID: position.topicID, offset: $0)
      }
    // Retention has overtaken the scan.
    case .failure(let error)? where error.code == .offsetOutOfRange: scan.giveUp()
    case .failure(let error)?: scan.fail(position.partition, error.description)
    }
    return nil
  }
}
