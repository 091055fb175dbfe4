import LogFormat
import PlantedFaults
import ReplicatedState

/// Finds the finished jobs that lie behind a record which must stay. The directory of a file does not tell which of them an
/// earlier merge has removed, so each run that may have some is read once.
extension LogSurvey {
  struct RunID: Hashable, Sendable {
    var file: MergedFile
    var partition: PartitionNumber
    var end: Offset
  }

  /// The offsets of a run's records, without transaction markers, and those of them that can go.
  struct Jobs {
    var present: OffsetSet
    var finished: OffsetSet

    /// An estimate, which takes the records to be of one size. It is never 0 for a finished job.
    func finishedBytes(of run: Run) -> UInt64 {
      UInt64((Double(run.bytes) * Double(finished.offsetCount) / Double(max(1, present.offsetCount))).rounded(.up))
    }
  }

  mutating func findFinishedJobs(in log: Log) {
    removableJobs = state.removableJobs.filter { state.topics.topic(of: $0.key)?.settings.needsKeys == false }
    if PlantedSpaceFault.jobsGoFromStartOnly.isPlanted { removableJobs = [:] }
    let known = exchange(&recordsOfRuns, with: [:])
    hasUnreadJobs = false
    guard !removableJobs.isEmpty else { return }
    var read: UInt64 = 0
    for file in files where !file.isStored && !file.isDamaged {
      for stored in (try? log.merged.runs(of: file.file)) ?? [] {
        guard let removable = removableJobs[stored.run.partition], let start = start(of: stored.run.partition),
          let live = stored.run.suffix(from: start), live.bytes > 0
        else { continue }
        let id = RunID(file: file.file, partition: live.partition, end: live.offsets.upperBound)
        recordsOfRuns[id] = known[id]
        guard known[id] == nil, !removable.clamped(to: live.offsets).isEmpty else { continue }
        if read < Self.budgetBytes {
          read += stored.run.bytes
          // Damage is noted by the read, and repaired elsewhere.
          recordsOfRuns[id] = try? Self.offsetsOfRecords(in: stored, of: file.file, log)
        }
        hasUnreadJobs = hasUnreadJobs || recordsOfRuns[id] == nil
      }
    }
  }

  /// Returns nil if the run has no finished job, or has not been read.
  func jobs(in run: Run, of source: PartitionHistory.Source) -> Jobs? {
    guard let removable = removableJobs[run.partition] else { return nil }
    var present = OffsetSet(run.offsets)
    if case .file(let index) = source {
      let id = RunID(file: files[index].file, partition: run.partition, end: run.offsets.upperBound)
      present = present.intersection(recordsOfRuns[id] ?? OffsetSet())
    }
    let finished = present.intersection(removable)
    return finished.isEmpty ? nil : Jobs(present: present, finished: finished)
  }

  private static func offsetsOfRecords(in run: StoredRun, of file: MergedFile, _ log: Log) throws -> OffsetSet {
    var offsets = OffsetSet()
    for block in try log.merged.reading(file, { (reader) throws(LogError) in try reader.blocks(of: run) }) {
      let batches = try log.merged.reading(file) { (reader) throws(LogError) in
        try reader.batches(in: block, of: run.run.partition)
      }
      for case .topic(let batch) in batches.map(\.contents) where !batch.isControl && batch.count > 0 {
        guard batch.hasHoles else {
          offsets.insert(batch.baseOffset..<batch.nextOffset)
          continue
        }
        try batch.recordPayload().forEachRecord { frame, _ in
          offsets.insert(Range(only: batch.baseOffset.advanced(by: frame.offsetDelta)))
        }
      }
    }
    return offsets
  }
}
