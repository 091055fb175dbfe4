package import CommitLog

package struct ArchiveStatus: Hashable, Sendable {
  /// The newest moment that can be restored.
  package var until: Timestamp?
  /// The first entry that the archive lacks.
  package var wantedFrom: LogIndex
  package var problem: String?

  package init(until: Timestamp? = nil, wantedFrom: LogIndex = LogIndex(0), problem: String? = nil) {
    (self.until, self.wantedFrom, self.problem) = (until, wantedFrom, problem)
  }
}
