import GRPCCore
import ProgLogAPI

/// Reads the partitions of one assignment, each over a stream of its own, from the group's offsets on.
struct AssignmentReader: Sendable {
  let calls: GroupCalls
  let reading: GroupMembership.ReadPlan
  /// Where a partition starts if the group has no offset in it.
  let position: ConsumePosition
  let follow: Bool
  let skipsDeletedRecords: Bool
  let runs: BoundedChannel<RecordRun>
  let questions = TailQuestions()

  private var client: ProgLogClient { self.calls.client }

  /// Returns when all partitions are at their ends.
  func run() async throws {
    let topics = self.reading.assignment.topics.filter { !$0.partitions.isEmpty }
    let share = topics.reduce(0) { $0 + $1.partitions.count }
    try await withThrowingDiscardingTaskGroup { group in
      for topic in topics {
        let offsets = try await self.calls.offsets(in: topic)
        for partition in topic.partitions {
          let source = TopicPartition(topic: topic.name, partition: partition)
          group.addTask { try await self.read(source, committed: offsets[partition], share: share) }
        }
      }
    }
  }

  private func read(_ source: TopicPartition, committed: UInt64?, share: Int) async throws {
    let stream = self.client.partitionStreams.take()
    defer { self.client.partitionStreams.giveBack(stream) }
    let extent = try await self.client.find(.latest, in: .partition(source)).extent
    var first = if let committed { committed } else { try await self.start(of: source, in: extent) }
    while true {
      do {
        guard first <= extent.upperBound || first != committed, first >= extent.lowerBound else {
          throw ProgLogError.outOfRange(requested: first, range: extent)
        }
        // The start is committed too. Otherwise the partition's next reader would start at a later "latest".
        if first != committed {
          try await self.runs.send(RecordRun(source: source, records: [], next: first), bytes: 0)
        }
        let end = self.follow ? .max : extent.upperBound
        guard first < end else { return }
        return try await self.client.read(
          .partition(source), from: RunPosition(PartitionPosition(source, first..<end, limit: nil)),
          follow: self.follow,
          into: self.runs, share: share, questions: self.questions, group: PartitionStreams.group(of: stream))
      } catch ProgLogError.outOfRange(let requested, let range) {
        guard self.skipsDeletedRecords, let range, requested < range.lowerBound else {
          throw self.outOfRange(source, requested: requested, range: range)
        }
        first = range.lowerBound
      }
    }
  }

  private func start(of source: TopicPartition, in extent: Range<UInt64>) async throws -> UInt64 {
    guard source.partition < self.reading.originalCounts[source.topic, default: .max] else { return extent.lowerBound }
    switch self.position {
    case .earliest: return extent.lowerBound
    case .latest: return extent.upperBound
    case .offset(let offset):
      guard offset <= extent.upperBound else { throw self.outOfRange(source, requested: offset, range: extent) }
      return offset
    case .time(let time):
      let found = try await self.client.find(.time(time), in: .partition(source)).offset
      return min(max(found, extent.lowerBound), extent.upperBound)
    }
  }

  private func outOfRange(_ source: TopicPartition, requested: UInt64, range: Range<UInt64>?) -> ProgLogError {
    .ofPartition(
      source.partition, in: source.topic, requested: requested, range: range,
      advice: "choose where group \"\(self.calls.group)\" continues with 'logctl groups reset'")
  }
}

/// Hands on a partition's records together with the offset after them, which need not follow the last record's.
struct RunPosition: ReadPosition {
  private var position: PartitionPosition

  init(_ position: PartitionPosition) { self.position = position }

  var next: UInt64 { self.position.next }
  var isAtEnd: Bool { self.position.isAtEnd }

  mutating func take(_ message: PartitionMessage) throws(ProgLogError) -> (records: [RecordRun], bytes: Int) {
    let before = self.next
    let (records, bytes) = try self.position.take(message)
    guard self.next > before else { return ([], 0) }
    // The position passes a record beyond the end, which nobody has processed.
    let run = RecordRun(source: self.position.source, records: records[...], next: min(self.next, self.position.end))
    return ([run], bytes + MemoryLayout<RecordRun>.size)
  }

  func stream(
    from node: Node, maximumBytes: Int, options: CallOptions,
    _ body: @escaping @Sendable (RPCAsyncSequence<PartitionMessage, any Error>) async throws -> Void
  ) async throws {
    try await self.position.stream(from: node, maximumBytes: maximumBytes, options: options, body)
  }
}
