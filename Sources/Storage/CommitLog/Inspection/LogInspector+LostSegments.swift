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
      let front = try? store.front(), Completeness(front, by: log.state, isCurrent: true) != .whole
    else { return nil }
    let isAlone = try ownTerm(after: log, term) != nil
    let previous = store.header.previous
    // A store without a predecessor was made from the start of a leader's log.
    guard let entries = Completeness(front, by: log.state, isCurrent: isAlone || previous != nil).lostEntries else {
      return LogFinding(
        kind: .note, file: directory.path(of: Store.name(first)), position: FilePosition(0),
        what: "the log begins here, and has yet to get the leader's entries that deleted or merged what came before")
    }
    let advice =
      isAlone
      ? "put the files back, restore a backup, or start the server and run 'logctl cluster accept-loss'"
      : "put the files back, or start the server and follow 'logctl cluster status'"
    return LogFinding(
      kind: .damage, file: directory.path(of: Store.name(previous?.base ?? entries.lowerBound)),
      position: FilePosition(0),
      what: "it is missing, with the entries from \(entries.lowerBound) up to \(first); \(advice)")
  }
}
