package import LogFormat

/// Something that the leader has found wrong with its archive. It repairs what it can, but some moments may be lost for good.
package enum ArchiveFinding: Hashable, Sendable, CustomStringConvertible {
  /// The archive has an entry that the log does not have, or another one at that index.
  case diverged(at: LogIndex, from: ArchiveFolder, to: ArchiveFolder)
  /// A folder has entries that nothing can be compared with, so it may be another log's.
  case unproven(from: ArchiveFolder, to: ArchiveFolder)
  /// The keys of objects that were there.
  case lost([String])
  /// No piece has these entries, although later ones follow the newest base.
  case hole(Range<LogIndex>)
  case damaged(key: String, why: String)
  /// The log removed these entries before they were uploaded.
  case gap(Range<LogIndex>)

  private static let borrowing = "Keep it while 'logctl log status' shows borrowed bytes"

  package var description: String {
    switch self {
    case .diverged(let index, let old, let new):
      "the log differs from its archive at entry \(index), as after a data directory was put back from a copy; a new period "
        + "begins in folder \(new.name), and \(old.name) keeps the other history until you delete it. \(Self.borrowing)"
    case .unproven(let old, let new):
      "folder \(old.name) has entries that the log has removed, so nothing proves that it is this log's and not a copy's; a new "
        + "period begins in folder \(new.name), and \(old.name) stays as it is until you delete it. \(Self.borrowing)"
    case .lost(let keys):
      "\(keys.first ?? "an object")\(keys.count > 1 ? " and \(keys.count - 1) more objects are" : " is") missing; what the "
        + "log still has is uploaded again. Check the bucket's lifecycle rules and its other users"
    case .hole(let entries):
      "entries \(entries.lowerBound) to \(entries.upperBound.rawValue - 1) are missing from the archive; what the log still "
        + "has is uploaded again. Check the bucket's lifecycle rules and its other users"
    case .damaged(let key, let why):
      "\(key) is damaged: \(why); what the log still has is uploaded again. Run 'logctl backup verify'"
    case .gap(let entries):
      "entries \(entries.lowerBound) to \(entries.upperBound.rawValue - 1) are no longer in the log and not in the archive, "
        + "so a new period begins. Check that the store keeps up, and that the disks have free space"
    }
  }
}
