/// Mistakes that a queue could make, to show that the simulation finds them. The invariants are those of docs/internals/queue-design.md.
///
/// Only debug builds can switch one on.
package enum PlantedQueueFault: String, CaseIterable, Sendable {
  /// Invariant 1: a new leader offers the unfinished records without reading their keys.
  case keysForgotten
  /// Invariant 1: a new leader offers the records that workers have locked.
  case locksForgotten
  /// Invariant 1: a new leader keeps the locks, but offers later records of their keys.
  case lockedKeysForgotten
  /// Invariant 2: workers are answered when their entry is proposed, and not when it is committed.
  case answeredBeforeCommit
  /// Invariant 3: a record is finished in one entry, and its dead letter follows in another.
  case deadLetterInSecondEntry
  /// Invariant 4: the result of a worker is appended though its lock has ended.
  case resultWithoutLock
  /// Invariant 5: the queue does not get past an offset without a record.
  case holeStopsQueue
  /// KAFKA-17351: a released record stays on offer after compaction has removed it.
  case compactedStaysOnOffer
  /// KAFKA-19859: the start does not move past released records that retention has removed.
  case expiredStaysOnOffer
  /// KAFKA-19954: after the state is loaded, new deliveries overlap the ranges that it has.
  case startOffsetOnly
  /// KAFKA-20742: a partition that is added to a topic starts at its latest record.
  case addedPartitionStartsLate

  #if PLANTED_BUGS
  @TaskLocal package static var planted: PlantedQueueFault?

  package var isPlanted: Bool { Self.planted == self }
  #else
  @inline(__always) package var isPlanted: Bool { false }
  #endif
}
