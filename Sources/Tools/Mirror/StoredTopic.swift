package import CommitLog
package import KafkaClient
import KafkaProtocol
import LogFormat
import NIOCore
package import ReplicatedState

/// One topic of a log on this disk, as the source of a mirror. That is how a topic comes back from a backup. It blocks on the disk.
package struct StoredTopic: KafkaReader {
  /// Brings records of stored files into the log's cache.
  package typealias Load = @Sendable ([RemoteChunk]) async throws -> Void

  /// With a miss, so that a topic of many small runs does not take a round trip for each.
  private static let readAheadBytes = 4 << 20

  private let load: Load
  private let log: Log
  private let topic: Topic
  private let name: String
  private let clusterID: String
  /// Up to the first transaction that was open.
  private let extents: [Range<Offset>]
  private let aborts: [Aborts]

  /// - Parameters:
  ///   - name: that the copy gets.
  ///   - clusterID: differs for logs that differ, so that no copy is continued from another one.
  package init(_ topic: Topic, in log: Log, as name: String, clusterID: String, load: @escaping Load) {
    self.load = load
    let state = log.derivedState
    log.serveMergedFiles(of: state)
    (self.log, self.topic, self.name, self.clusterID) = (log, topic, name, clusterID)
    extents = topic.partitions.compactMap(state.topics.partition).map {
      $0.startOffset..<state.transactions.stableEnd(of: $0)
    }
    aborts = topic.partitions.map(state.transactions.aborts)
  }

  package func cluster() -> KafkaClusterView {
    let id = [topic.id.high, topic.id.low].flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
    return KafkaClusterView(id: clusterID, topics: [.init(name: name, id: id, leaders: extents.map { _ in 0 })])
  }

  package func offsets(
    _ bound: KafkaBound, of partitions: [KafkaPartition]
  ) -> [KafkaPartition: Result<Int64, KafkaClientError>] {
    answers(for: partitions) { Int64((bound == .start ? $0.lowerBound : $0.upperBound).rawValue) }
  }

  package func fetch(
    _ positions: [KafkaPosition], from broker: Int32, maximumBytes: Int, maximumPartitionBytes: Int, wait: Duration
  ) async throws -> [KafkaPartition: Result<KafkaFetched, KafkaClientError>] {
    var (answers, budget) = ([KafkaPartition: Result<KafkaFetched, KafkaClientError>](), maximumBytes)
    for position in positions where budget > 0 {
      let index = Int(position.partition.index)
      let (start, end) = (extents[index].lowerBound, extents[index].upperBound)
      let offset = max(start, Offset(UInt64(position.offset)))
      let bytes =
        offset < end
        ? try await read(index, from: offset, maximumBytes: min(budget, maximumPartitionBytes)) : ByteBuffer()
      budget -= bytes.readableBytes
      answers[position.partition] = .success(
        KafkaFetched(
          start: Int64(start.rawValue), stableEnd: Int64(end.rawValue), end: Int64(end.rawValue), aborted: [],
          batches: bytes))
    }
    return answers
  }

  /// Aborted batches are empty ones.
  private func read(_ index: Int, from offset: Offset, maximumBytes: Int) async throws -> ByteBuffer {
    let (number, end) = (topic.partitions[index], extents[index].upperBound)
    let batches = try await self.batches(of: number, from: offset, maximumBytes: maximumBytes).prefix {
      $0.nextOffset <= end
    }
    guard !batches.isEmpty else { throw MirrorError("the backup lacks offset \(offset) of partition \(index)") }
    var search = AbortSearch(batches, aborts[index])
    while let next = search.next {
      let more = try await self.batches(of: number, from: next, maximumBytes: maximumBytes)
      guard !more.isEmpty else { throw MirrorError("the backup lacks offset \(next) of partition \(index)") }
      for batch in more { search.pass(batch) }
    }
    var bytes = ByteBuffer()
    for (batch, isAborted) in search.batches {
      let offsets = batch.baseOffset..<batch.nextOffset
      bytes.writeImmutableBuffer(
        (isAborted ? TopicBatch(covering: offsets, leaderEpoch: batch.leaderEpoch) : batch).buffer)
    }
    return bytes
  }

  private func batches(of number: PartitionNumber, from offset: Offset, maximumBytes: Int) async throws -> [TopicBatch]
  {
    while true {
      do { return try log.read(number, from: offset, maximumBytes: maximumBytes) } catch {
        guard case .needsChunks(let chunks) = error else { throw error }
        try await load(chunks + log.merged.chunks(of: number, from: offset, bytes: Self.readAheadBytes))
      }
    }
  }

  /// A backup is never cut.
  package func epochEnds(
    _ epochs: [KafkaPartition: Int32]
  ) -> [KafkaPartition: Result<(epoch: Int32, end: Int64), KafkaClientError>] {
    epochs.mapValues { .success(($0, .max)) }
  }

  /// Without retention, which would remove at once what is wanted back.
  package func settings(of topics: [String]) -> [String: Result<[KafkaSetting], KafkaClientError>] {
    typealias Name = TopicConfig.Name
    let settings = topic.settings.written.merging([
      Name.cleanup: topic.settings.cleanup.description, Name.age: TopicConfig.noLimit, Name.bytes: TopicConfig.noLimit,
    ]) { $1 }
    return [name: .success(settings.map { KafkaSetting($0, $1, isOverride: true) })]
  }

  package func groups() -> [KafkaGroup] { [] }

  package func committedOffsets(
    of groups: [String]
  ) -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] { [:] }

  package func startOffsets(
    ofShareGroups groups: [String]
  ) -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] { [:] }

  package func sizes(of partitions: [KafkaPartition]) -> [KafkaPartition: Int64] { [:] }
  package func acls() -> [KafkaACL] { [] }
  package func quotas() -> [KafkaQuota] { [] }

  private func answers(
    for partitions: [KafkaPartition], _ answer: (Range<Offset>) -> Int64
  ) -> [KafkaPartition: Result<Int64, KafkaClientError>] {
    Dictionary(partitions.map { ($0, .success(answer(extents[Int($0.index)]))) }) { $1 }
  }
}
