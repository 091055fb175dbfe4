package import LogFormat

/// The findings and repairs from opening a log.
package struct RecoveryReport: Hashable, Sendable {
  package struct TornTail: Hashable, Sendable {
    package let file: String
    /// Where the last whole batch ends.
    package let position: FilePosition
    package let bytes: UInt64
  }

  package struct Cut: Hashable, Sendable {
    package let file: String
    /// Where the log ended after it.
    package let position: FilePosition
  }

  /// The directory was empty before.
  package internal(set) var created = false
  /// A write that was under way when the process or the machine stopped, or a last write that was damaged: they look the same.
  package internal(set) var tornTail: TornTail?
  /// The log may lack a last write that was synced, because the power was lost or a torn tail was cut. Every opening says so until
  /// ``Log/noteVerifiedTail()``.
  package internal(set) var isTailUnverified = false
  /// The log had been flushed up to this entry, and now ends before it.
  package internal(set) var lostThrough: EntryID?
  /// A cut from the back that was under way.
  package internal(set) var finishedCut: Cut?
  /// The file of votes had two slots that were not the same: its saving was interrupted, or one was damaged.
  package internal(set) var healedVote: String?
  /// Where the log starts that an unfinished reset replaced the old one by.
  package internal(set) var finishedReset: LogEnd?
  /// The damage at which the last segment of a replicated log was cut; ``lostThrough`` says how far it had reached at least.
  package internal(set) var discardedTail: LogError?
  /// The last store, if its checkpoint was damaged and was computed again from the segment before it.
  package internal(set) var rebuiltCheckpoint: String?
  /// Sealed segments of a replicated log that have another length than they were sealed with.
  package internal(set) var damagedSegments: [LogError] = []
  /// A repaired store whose installation was under way.
  package internal(set) var finishedRepair: String?
  /// Files of an unfinished change.
  package internal(set) var removedFiles: [String] = []

  /// One line for each thing worth a line in a server's log.
  package var lines: [String] {
    var lines: [String] = []
    if let tornTail {
      lines.append(
        "removed \(tornTail.bytes) bytes of an unfinished write from \(tornTail.file) at byte \(tornTail.position)")
    }
    if let finishedCut {
      lines.append("finished truncating the log at byte \(finishedCut.position) of \(finishedCut.file)")
    }
    if let finishedRepair { lines.append("finished replacing \(finishedRepair) with its repaired copy") }
    if let discardedTail {
      lines.append("\(discardedTail.finding); removed the entries from there on, to get them from the leader again")
    }
    if let rebuiltCheckpoint { lines.append("rebuilt the damaged checkpoint of \(rebuiltCheckpoint)") }
    if let healedVote { lines.append("restored one of the two slots of \(healedVote) from the other") }
    if let finishedReset {
      lines.append("finished replacing the log with one that starts at index \(finishedReset.nextIndex)")
    }
    lines += removedFiles.map { "removed \($0), left over from an unfinished change" }
    return lines
  }
}
