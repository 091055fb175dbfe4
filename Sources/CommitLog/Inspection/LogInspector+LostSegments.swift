package import LogFormat
package import NIOCore
import ReplicatedState

extension LogInspector {
  /// Returns a finding if the oldest segments are gone, although the log still needs them.
  ///
  /// - Parameter term: see ``LogRepair/TermOfSoleMember``.
  package func lostOldestSegments(
    of log: CommittedState, term: (ByteBuffer, CommittedState, LogIncarnation) -> Term?
  ) throws(LogError) -> LogFinding? {
    guard let first = bases.first,
      let store = try? Store.open(in: directory, base: first, incarnation: metadata.incarnation, .reading),
      let previous = store.header.previous, store.followsLostSegments(by: log.state)
    else { return nil }
    let isAlone = try ownTerm(after: log, term) != nil
    // A member also looks like this if a cut has taken the entry that let those segments go.
    let advice =
      isAlone ? "put the files back, or restore a backup" : "the server asks the other voters for what it lacks"
    return LogFinding(
      kind: isAlone ? .damage : .note, file: directory.path(of: Store.name(previous.base)), position: FilePosition(0),
      what: "it is missing, with the entries from \(log.state.topics.neededFrom) up to \(first); \(advice)")
  }
}

extension Store {
  /// Whether a log that begins with this store has lost segments. Before the first topic, each member removes segments by
  /// its own boundaries, so a late start proves nothing there.
  func followsLostSegments(by state: DerivedState) -> Bool {
    state.lacksNeededEntries(startingAt: header.base.nextIndex) && (try? partialCheckpoint())?.topics.isUnused == false
  }
}
