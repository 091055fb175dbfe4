import LogFormat
import ReplicatedState

extension Command {
  /// Ends are compared with all that was proposed. So of two appends that expect one offset, the second is refused even while the
  /// first is in flight.
  static func plan(_ append: ConditionalWrite, _ state: DerivedState, _ context: Context) throws(Failure) -> Plan {
    // Callers that were answered during the last proposal may have appended more already.
    guard !context.hasUnproposedRecords, context.unproposedEntries.isEmpty else { throw .notWritten(.notReady) }
    let numbers = Array(Set(append.writes.map(\.partition)).union(append.expectedEnds.keys))
    guard numbers.allSatisfy({ $0 != .log && state.topics.isLive($0) }) else { throw .notWritten(.partitionDeleted) }
    let changes = try changes(of: append, state)

    let ends = Dictionary(uniqueKeysWithValues: zip(numbers, state.topics.nextOffsets(of: numbers)))
    guard append.expectedEnds.allSatisfy({ ends[$0.key] == $0.value }) else {
      // The ends may be of entries that are never committed, or of a deposed leader. Once an empty entry behind them is
      // committed, they are true.
      return Plan(
        entries: [.transactionChange(.none, timestamp: context.time)], answer: .success(.unexpectedEnds(ends)),
        answerWhen: .committed)
    }

    let written = append.writes.map(\.partition)
    let bases = state.topics.nextOffsets(of: written)
    let entry = entry(of: append, at: bases, changes, time: context.time)
    guard entry.byteCount <= context.maximumEntryBytes + append.extraBytes else {
      throw .notWritten(.batchTooLarge(bytes: entry.byteCount, maximum: context.maximumEntryBytes))
    }
    return Plan(
      entries: [entry], answer: .success(.appended(ends.merging(zip(written, bases)) { $1 })), answerWhen: .committed,
      records: append.recordCount)
  }

  private static func changes(of append: ConditionalWrite, _ state: DerivedState) throws(Failure) -> GroupChanges? {
    guard let (group, offsets) = append.commit else { return nil }
    guard offsets.keys.allSatisfy(state.topics.isLive) else { throw .notWritten(.partitionDeleted) }
    let changes = GroupChanges([(group, .offsets(offsets))])
    guard state.groups.hasSpace(for: changes) else { throw .notWritten(.groupsFull) }
    return changes
  }

  private static func entry(
    of append: ConditionalWrite, at bases: [Offset], _ changes: GroupChanges?, time: Timestamp
  ) -> RecordBatch {
    var all: [StateChange] = changes.map { [.groups($0)] } ?? []
    all += append.tableChanges.map(StateChange.table)
    if append.writes.isEmpty, all.count == 1 { return .change(all[0], timestamp: time) }
    return RecordBatch(topics: append.writes.map { ($0.partition, $0.batch) }, baseOffsets: bases, changes: all)
  }
}

extension TopicWrite {
  fileprivate var batch: TopicBatch {
    switch contents {
    case .batch(let batch): return batch
    case .records(let records):
      let bytes = records.reduce(0) { $0 + $1.byteCount + TopicRecord.overheadBytes }
      var builder = TopicBatch.Builder(producer: nil, capacity: bytes)
      for record in records { builder.append(record) }
      return builder.finish()
    }
  }
}
