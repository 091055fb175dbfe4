package import LogFormat
package import ReplicatedState

/// Adapts the merges of an archive to a log that repeats them with no member to copy from, and so begins a new cluster.
///
/// Another version of a codec makes other bytes of the same records. From the first such result on, the log names its own
/// files. They may end at other records than the cluster's did, so a later merge may miss a value that the cluster removed.
/// Its tombstone therefore stays, until the new cluster has compacted the partition itself.
package struct RepeatedMerges: Sendable {
  package struct Failure: Error, CustomStringConvertible { package var description: String }

  package private(set) var hasOwnFiles: Bool
  /// The last merge that reads none of those files, so that the cluster's result could stand in for it.
  private var unchanged: LogIndex?

  package init(hasOwnFiles: Bool = false) { self.hasOwnFiles = hasOwnFiles }

  /// Returns the entry to append in place of this one.
  ///
  /// - Parameters:
  ///   - manifest: with all earlier entries about merges.
  ///   - keeper: has carried out the pending merge, if it is to be repeated.
  package mutating func adapt(
    _ entry: RecordBatch, to manifest: Manifest, _ keeper: FileKeeper
  ) throws(Failure) -> RecordBatch {
    guard let change = entry.mergeChange, case let adapted = try adapt(change, at: entry.index, manifest, keeper),
      adapted != change
    else { return entry }
    return RecordBatch.mergeChange(adapted, timestamp: entry.appendTime)
      .stamped(index: entry.index, term: entry.term, baseOffset: entry.baseOffset, appendTime: entry.appendTime)
  }

  private mutating func adapt(
    _ change: MergeChange, at index: LogIndex, _ manifest: Manifest, _ keeper: FileKeeper
  ) throws(Failure) -> MergeChange {
    switch change {
    case .begin(var job) where hasOwnFiles:
      let own = job.files.compactMap { file in manifest.files.made(by: file.point).first { $0.number == file.number } }
      if own == job.files { unchanged = index }
      job.files = own
      for (number, compaction) in job.compactions {
        job.compactions[number]?.tombstoneEnd = min(
          compaction.tombstoneEnd, manifest.marks[number]?.offset ?? Offset(0))
      }
      return .begin(job)
    case .mark where hasOwnFiles: return .mark([:])
    case .finish(let finished, let files):
      guard let point = manifest.pending, point.index == finished, hasOwnFiles || point.job.compresses else {
        return change
      }
      if let own = keeper.result(of: point) {
        hasOwnFiles = hasOwnFiles || own != files
        return .finish(point: finished, own)
      }
      guard hasOwnFiles, unchanged != finished, keeper.report.outcome != .leftToLeader else { return change }
      let why = if case .failed(let why) = keeper.report.outcome { why } else { "an input is lost" }
      throw Failure(description: "cannot repeat the merge of entry \(finished): \(why)")
    default: return change
    }
  }
}
