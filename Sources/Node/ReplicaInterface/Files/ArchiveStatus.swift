package import LogFormat

package struct ArchiveStatus: Hashable, Sendable {
  /// The newest moment that can be restored.
  package var until: Timestamp?
  /// The first entry that the archive lacks.
  package var wantedFrom: LogIndex
  package var problem: String?
  /// The name of the folder that the log is archived in; nil until that is chosen.
  package var folder: String?

  package init(
    until: Timestamp? = nil, wantedFrom: LogIndex = LogIndex(0), problem: String? = nil, folder: String? = nil
  ) {
    (self.until, self.wantedFrom, self.problem, self.folder) = (until, wantedFrom, problem, folder)
  }
}
