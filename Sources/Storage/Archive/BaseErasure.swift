import CommitLog
import LogFormat
import ReplicatedState

/// Remembers how far the disks were erased while each base was a copy of them. A value without I/O.
///
/// The names of objects do not tell when their records were removed, and a sleep or a hold may lie in between.
struct BaseErasure {
  /// By the name of a base: it has no record that was removed before this time, and neither have its entries.
  private var erasedBefore: [String: Timestamp] = [:]
  /// The base that has nothing that the disks have dropped.
  private var current: String?

  /// - Parameter time: Records that were removed before it are on no disk. It is nil if that is not known.
  mutating func note(newest base: ArchiveIndex.Base, isCurrent: Bool, erasedBefore time: Timestamp?) {
    if isCurrent || erasedBefore[base.name] == nil { erasedBefore[base.name] = time }
    current = isCurrent ? base.name : nil
  }

  /// Call it when the files and entries of all other bases are deleted.
  mutating func keep(only bases: [ArchiveIndex.Base]) {
    let names = Set(bases.map(\.name))
    erasedBefore = erasedBefore.filter { names.contains($0.key) }
  }

  /// Whether an outdated base may have a record that was removed longer ago than the deadline, by the calendar.
  ///
  /// - Parameter reach: returns the newest moment that can be restored from a base, or nil if an outage has left none.
  func isOverdue(
    _ bases: [ArchiveIndex.Base], reach: (ArchiveIndex.Base) -> Timestamp?, by schedule: ErasureSchedule, ages: Ages
  ) -> Bool {
    if erasedBefore.contains(where: { $0.key != current && ages.calendarAge(of: $0.value) > schedule.deadline }) {
      return true
    }
    // For a base that an earlier leader has replaced, only its successor tells a time, or the outage that has delayed it.
    return zip(bases, bases.dropFirst()).contains { base, next in
      guard erasedBefore[base.name] == nil else { return false }
      let outdatedAt = min(next.time, reach(base) ?? base.time)
      return ages.calendarAge(of: outdatedAt) + schedule.usualBaseDelay > schedule.deadline
    }
  }
}
