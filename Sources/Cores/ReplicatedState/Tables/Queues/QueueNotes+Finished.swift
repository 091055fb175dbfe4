package import LogFormat

/// Keeps a queue that is created again from running the jobs that it had finished.
extension QueueNotes {
  /// A setting has at most 64 KiB, and a range takes up to 40 bytes.
  private static let maximumFinishedRanges = 1500
  /// With its setting's name, a range takes less than half of this in an entry, which leaves the rest to other settings.
  private static let entryBytesPerRange = 200

  /// Notes the finished jobs in the partitions that the operations take from the queue.
  ///
  /// - Parameter entryBytes: the size limit of the entry. Jobs that do not fit count as unfinished, so none is lost.
  package mutating func rememberFinished(
    leftBy operations: [QueueChange.Operation], in progress: [PartitionNumber: QueueProgress], entryBytes: Int
  ) {
    var left: [PartitionNumber] = []
    for operation in operations {
      if case .delete = operation { left += progress.keys }
      if case .forget(let numbers) = operation { left += numbers }
    }
    for number in left {
      guard let progress = progress[number] else { continue }
      let kept = progress.kept ?? self[number].kept(by: progress, before: progress.next)
      let jobs = OffsetSet(Offset(0)..<progress.next).subtracting(progress.openOffsets).subtracting(kept.skipped)
      finished[number] = jobs.isEmpty ? nil : jobs
    }
    let share = min(Self.maximumFinishedRanges, entryBytes / Self.entryBytesPerRange / max(1, finished.count))
    finished = finished.mapValues { OffsetSet($0.ranges.prefix(share)) }
  }

  /// Finishes the remembered jobs in the partitions that the operations start, unless a reset or a mirror names the offset.
  ///
  /// - Parameter operations: as ``record(_:after:in:)`` returns them.
  /// - Returns: the new operations, and the number of unfinished records that they leave before finished ones.
  package mutating func skipFinished(
    in operations: [QueueChange.Operation]
  ) -> (operations: [QueueChange.Operation], unfinishedCount: Int) {
    var inherited: [PartitionNumber: (start: Offset, jobs: OffsetSet)] = [:]
    for case .start(let starts, let isCopied) in operations {
      for (number, start) in starts {
        // The second start of a partition is a reset's, and finds nothing to inherit.
        inherited[number] = finished.removeValue(forKey: number).flatMap { isCopied ? nil : (start, $0) }
      }
    }
    var result = operations.map { operation -> QueueChange.Operation in
      guard case .track(var tracked) = operation else { return operation }
      for (number, (_, jobs)) in inherited {
        guard var kept = tracked[number] else { continue }
        kept.skipped = kept.skipped.subtracting(jobs)
        // Any of them may have a dead letter, until the leader has read the letters.
        kept.lettered = jobs
        tracked[number] = kept
      }
      return .track(tracked)
    }
    var unfinishedCount = 0
    for (number, (start, jobs)) in inherited.sorted(by: { $0.key < $1.key }) {
      let later = jobs.clamped(to: start..<Offset(.max))
      guard let end = later.ranges.last?.upperBound else { continue }
      unfinishedCount += (start..<end).length - later.offsetCount
      result.append(.advance(number, later.ranges.map { QueueStep($0, .finished(.skipped)) }))
    }
    return (result, unfinishedCount)
  }

  package mutating func forgetFinished(goneFrom topics: TopicTable) {
    finished = finished.filter { number, jobs in
      topics.contains(number) && jobs.first(from: topics.partition(number)?.startOffset ?? Offset(0)) != nil
    }
  }
}
