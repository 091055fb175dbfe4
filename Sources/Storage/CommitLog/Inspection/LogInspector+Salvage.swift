package import LogFormat
package import NIOCore
import ReplicatedState

/// The reading that a ``MergeSalvage`` needs.
extension LogInspector {
  /// Finds a repair that was interrupted between its cut and its new entries. All files are sound then, but the log does
  /// not list those with the salvaged records.
  ///
  /// - Parameters:
  ///   - log: the state at the end of segments that have no damage.
  ///   - term: see ``LogRepair/TermOfSoleMember``.
  package func unfinishedRepair(
    of log: CommittedState, term: (ByteBuffer, CommittedState, LogIncarnation) -> Term?
  ) throws(LogError) -> LogFinding? {
    // A member of a cluster can have such a gap while it fetches files.
    guard let first = bases.first, max(log.state.topics.neededFrom, LogIndex(1)) < first,
      try ownTerm(after: log, term) != nil
    else { return nil }
    let salvage = try findSalvage(log, of: bases[...], damaged: [])
    // The files of a merge that the log has begun are no sign of a repair.
    guard salvage.isPossible, let orphan = salvage.orphans.first, let point = MergedFile.point(inName: orphan),
      point >= log.end.nextIndex
    else { return nil }
    return LogFinding(
      kind: .damage, file: directory.path(of: orphan), position: FilePosition(0),
      what: "the log needs its records but does not list it, because a repair was interrupted after its cut; "
        + "finish it with 'logctl log repair --discard-from-damage' before the server starts")
  }

  func ownTerm(after log: CommittedState, _ term: LogRepair.TermOfSoleMember) throws(LogError) -> Term? {
    let incarnation = metadata.incarnation
    return term(try VoteFile(in: directory, incarnation: incarnation, .reading).content, log, incarnation)
  }

  /// - Parameter bases: the segments that stay.
  func findSalvage(
    _ log: CommittedState, of bases: ArraySlice<LogIndex>, damaged: Set<String>
  ) throws(LogError) -> MergeSalvage {
    let needed = log.state.topics.neededFrom
    let first = try Store.open(
      in: directory, base: bases.last { $0 <= needed } ?? bases[0], incarnation: metadata.incarnation, .reading)
    let merged = try replay(first, to: FilePosition(try first.file.size()), before: needed)
    return try MergeSalvage(
      in: directory, cut: log, merged: CommittedState(merged.derived, end: merged.end), damaged: damaged)
  }

  /// Reads a store up to the first of `limit`, `index` and invalid bytes.
  func replay(
    _ store: Store, to limit: FilePosition, before index: LogIndex = LogIndex(.max)
  ) throws(LogError) -> Replay {
    var replay = try Replay(of: store, to: limit)
    while replay.end.nextIndex < index, case .batch = try replay.next() {}
    return replay
  }
}
