import LogFormat

extension DerivedState {
  /// Whether the pending merge would remove jobs that must stay, because a queue was created, reset or redriven since it
  /// was planned.
  package var pendingMergeLosesJobs: Bool {
    guard let planned = manifest.pending?.job.finishedJobs, !planned.isEmpty else { return false }
    let removable = removableJobs
    return planned.contains { number, ranges in
      guard let start = topics.partition(number)?.startOffset else { return false }
      let present = ranges.intersection([start..<Offset(.max)])
      return present.intersection(removable[number] ?? []).offsetCount < present.offsetCount
    }
  }
}
