/// The limits that the manual states. The model allows exactly these, and a campaign counts them.
enum RetentionException: String, CaseIterable {
  /// The cluster cannot tell this from downtime, so after a day things may go early by as much as the clocks have moved.
  case clocksMovedWhileDown = "a quorum's clocks moved forward while its nodes were down, and stayed so for a day"
  /// The backup is kept, and can be restored once the clocks have passed its time again.
  case restoreToLaterTime = "a restore cannot name a time before which the clocks were set back"
  /// Merged files have no other trace of the order between partitions, so it counts as appended at the later passage.
  case timestampShownAgain = "a record whose timestamp the clocks have shown again crowds out younger ones"
  /// A redrive may then skip the letter, or take a record of a recreated topic for its job.
  case letterWithoutCopy = "a dead letter without a copy is matched to its job by timestamps"
  /// Its files end at other records than the cluster's did, so it repeats only part of a later merge.
  case restoreWithOtherCodec = "a restore with another codec keeps records that a merge had removed"
  /// It goes only when its partition's start passes it.
  case finishedJobInObjectStorage = "a finished job in object storage waits for the records before it"
  /// The start cannot pass a skipped or unfinished job, even if compaction has removed its record.
  case finishedJobAfterCompactedJob = "a finished job waits for an earlier one that compaction has removed"
  /// Its time is in the future, so the new leader assumes that the next sweep was just about to begin.
  case lastSweepUndated = "erasure is reported early by a leader that cannot date the last sweep"
}

/// The reason for which something may go.
struct Grounds: Equatable {
  var rule: String
  var exception: RetentionException?

  /// Returns nil if `rule` finds none, even with an exception.
  static func find(_ rule: (RetentionException?) -> String?) -> Grounds? {
    for exception in [nil, RetentionException.clocksMovedWhileDown, .timestampShownAgain] {
      if let found = rule(exception) { return Grounds(rule: found, exception: exception) }
    }
    return nil
  }
}

/// The model's verdict on a record, a deleted topic, a group's offsets, a schema or a backup.
enum Fate: Equatable {
  case mustBeKept
  case mayGo(Grounds)
  case mustBeGone(rule: String)

  init(grounds: Grounds?, overdueBy rule: String?) {
    self = rule.map { .mustBeGone(rule: $0) } ?? grounds.map { .mayGo($0) } ?? .mustBeKept
  }
}

/// A promise that the cluster has broken.
package struct RetentionFinding: Error, CustomStringConvertible {
  /// The promise, which is the same text for all findings of a kind.
  package let promise: String
  package let what: String

  init(_ promise: String, _ what: String) {
    self.promise = promise
    self.what = what
  }

  package var description: String { "\(promise): \(what)" }
}
