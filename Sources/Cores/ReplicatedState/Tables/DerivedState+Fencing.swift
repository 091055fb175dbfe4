package import LogFormat
import NIOCore

extension DerivedState {
  /// The entries that a new cluster begins with, so that no client goes on from a history that the log may lack.
  ///
  /// Transactional IDs are forgotten, because any new epoch may be the one that a producer got in the lost entries. Groups keep
  /// their offsets and lose their members, which would commit positions in those entries. Queues lose their locks.
  package func fencingEntries(at time: Timestamp, in cluster: String) -> [RecordBatch] {
    let names = transactions.sessions.values.map(\.name).sorted()
    let skippedIDs: [RecordBatch] =
      clusterVersion.has(.schemas)
      ? [.change(StateChange(schemas.fencing(at: time, in: cluster)), timestamp: time)] : []
    return abortMarkers(at: time) + names.map { .transactionChange(.forget(name: $0), timestamp: time) }
      + memberRemovals(at: time) + lockRemovals(at: time) + skippedIDs
  }

  /// So many steps fit into the 64 KiB that peers accept whatever `max-batch-bytes` is.
  private static let stepsInEntry = 2000

  private func lockRemovals(at time: Timestamp) -> [RecordBatch] {
    var entries: [RecordBatch] = []
    for (name, group) in queues.groups.sorted(by: { $0.key < $1.key }) {
      for (number, progress) in group.partitions.sorted(by: { $0.key < $1.key }) {
        let steps = progress.unlocking
        for first in stride(from: 0, to: steps.count, by: Self.stepsInEntry) {
          let change = QueueChange(name.text, .advance(number, Array(steps[first...].prefix(Self.stepsInEntry))))
          entries.append(.change(StateChange(QueueChanges([change])), timestamp: time))
        }
      }
    }
    return entries
  }

  private func abortMarkers(at time: Timestamp) -> [RecordBatch] {
    var ends: [PartitionNumber: Offset] = [:]
    return transactions.openSessions.sorted { $0.name < $1.name }.compactMap { session in
      let partitions = session.partitions.sorted().compactMap(topics.partition)
      guard !partitions.isEmpty else { return nil }
      let offsets = partitions.map { ends[$0.number] ?? $0.nextOffset }
      for (partition, offset) in zip(partitions, offsets) { ends[partition.number] = offset.advanced(by: 1) }
      let marker = TopicBatch(TransactionMarker(producer: session.producer, commits: false), timestamp: time)
      return RecordBatch(topics: partitions.map { ($0.number, marker) }, baseOffsets: offsets)
    }
  }

  private func memberRemovals(at time: Timestamp) -> [RecordBatch] {
    groups.groups.keys.sorted().compactMap { name in
      guard let group = groups.groups[name], group.generation.readableBytes > 0 else { return nil }
      let change: GroupChange =
        group.records.isEmpty
        ? .generation(ByteBuffer()) : .records(generation: ByteBuffer(), group.records.mapValues { _ in nil })
      return .groupChanges(GroupChanges([(name, change)]), timestamp: time)
    }
  }
}
