/// Mistakes that other copiers have made, to show that the simulation of mirrors finds them.
///
/// ``World`` plants them in what the source answers and in what the target writes.
enum PlantedMirrorFault {
  /// The start jumps to where copying resumes, and records go (Redpanda #30785).
  case startJumpsOnResume
  /// The start moves only with new batches, so an idle partition keeps what the source has deleted (Redpanda #30996).
  case idleStartStays
  /// The source's start passes the copy's end, and the copy cannot follow (Redpanda #29358).
  case cannotSkip
  /// A group's offset lies beyond the copy's end (KAFKA-12468).
  case offsetBeyondEnd
  /// Copying goes on after the source has cut its log.
  case cutUnnoticed
  /// Copying goes on though compaction may have removed a tombstone.
  case tombstoneUnnoticed
  /// Records of an aborted transaction are copied.
  case abortIgnored
}
