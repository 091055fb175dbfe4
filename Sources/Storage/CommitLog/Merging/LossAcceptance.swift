package import LogFormat
package import ReplicatedState

/// The entries with which a cluster gives up lost segments.
///
/// They declare the lost entries needless, and begin a merge without inputs. That merge adds runs without records for the
/// lost offsets, so that older records stay, and readers skip the gap as they do after compaction.
package struct LossAcceptance: Sendable {
  /// To be proposed, in order. It is empty if nothing is lost.
  package var entries: [RecordBatch] = []
  /// The entry after the last lost one.
  package var end: LogIndex
  /// The offsets that have no records afterwards.
  package var missing: [PartitionOffsets] = []
  /// The part of those that can still be read. It goes because the topic `log` cannot have gaps.
  package var readable: PartitionOffsets?
  /// The effects on other records, groups and queues, in sentences.
  package var effects: [String] = []

  package init(end: LogIndex) { self.end = end }
}

extension Log {
  /// It also finds the gaps that an earlier acceptance has left because its merge was abandoned. The log must have all
  /// merged files of `state`. It waits for the disk.
  package func planAcceptance(ofLossBy state: DerivedState, at now: Timestamp) throws(LogError) -> LossAcceptance {
    let front = try front()
    let isLost = Completeness(front, by: state, isCurrent: true) != .whole
    var plan = LossAcceptance(end: max(front.index, state.topics.neededFrom))
    guard isLost || state.manifest.pending == nil else { return plan }
    let catalog = merged.catalog(of: state.manifest.files, stored: state.manifest.stored, end: plan.end)
    let gaps = try gaps(in: catalog, from: state.startOffsets, before: plan.end)
    guard isLost || !gaps.isEmpty else { return plan }

    let ofTopics = gaps.filter { $0.partition != .log }
    let logStart = gaps.last { $0.partition == .log }?.offsets.upperBound ?? state.retainedFrom
    var missing = ofTopics.map { (partition: $0.partition, offsets: $0.offsets) }
    if logStart > state.retainedFrom { missing.append((.log, state.retainedFrom..<logStart)) }
    plan.missing = state.topics.named(missing)
    // Reading takes long, and only a forgotten abort can cost records that are not lost.
    let after = try self.state(before: plan.end).state
    let forgotten = ofTopics.filter {
      !after.transactions.aborts(in: $0.partition).isComplete(from: $0.offsets.lowerBound)
    }
    let markers = try markers(of: forgotten, in: catalog, from: state.startOffsets, after)
    plan.effects = state.effects(ofLosing: plan.missing, gaps: markers)
    if let first = gaps.first(where: { $0.partition == .log }), state.retainedFrom < first.offsets.lowerBound {
      plan.readable = state.topics.named([(.log, state.retainedFrom..<first.offsets.lowerBound)]).first
    }
    if state.manifest.pending != nil { plan.entries.append(.mergeChange(.abandon, timestamp: now)) }
    plan.entries.append(.topicChange(.moveStarts(log: logStart, index: plan.end, partitions: [:]), timestamp: now))
    guard !ofTopics.isEmpty else { return plan }
    let job = MergeJob(
      entries: plan.end..<plan.end, appendTimes: now...now, now: now, fileBytes: Self.gapFileBytes, maximumKeys: 1)
    plan.entries.append(.mergeChange(.begin(job), timestamp: now))
    return plan
  }

  /// Carries out a merge that ``MergeJob/fillsGaps``.
  func fillGaps(for point: MergePoint, in manifest: Manifest) throws(LogError) -> [MergedFile] {
    let end = point.job.entries.upperBound
    let catalog = merged.catalog(of: manifest.filesAtPoint, stored: manifest.stored, end: end)
    guard catalog.missing.isEmpty else { throw .notFetchedYet }
    let starts = point.partitions.mapValues(\.start)
    let gaps = try gaps(in: catalog, from: starts, before: end)
    let (logEnd, state) = try state(before: end)
    return try write(markers(of: gaps, in: catalog, from: starts, state), for: point, term: logEnd.lastTerm)
  }
}
