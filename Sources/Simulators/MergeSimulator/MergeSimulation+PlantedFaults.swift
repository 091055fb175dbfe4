import CommitLog
import LogFormat
import PlantedFaults
import ReplicatedState
import SimulatorCore

// These functions plant faults in the inputs and outputs of the server's code. Without a fault, they change nothing.

extension MergeSimulation {
  func plantingFaults(in planned: RecordBatch) -> RecordBatch {
    guard PlantedMergeFault.tombstonesGoAtOnce.isPlanted, case .begin(var job)? = planned.mergeChange else {
      return planned
    }
    job.compactions = job.compactions.mapValues { MergeJob.Compaction(end: $0.end, tombstoneEnd: $0.end) }
    return .mergeChange(.begin(job), timestamp: now)
  }

  func plantingFaults(in snapshot: DerivedState, at start: LogEnd) -> DerivedState {
    guard PlantedMergeFault.shortSnapshot.isPlanted else { return snapshot }
    var withoutManifest = DerivedState()
    for entry in history where entry.index < start.nextIndex && entry.mergeChange == nil {
      withoutManifest.apply(entry)
    }
    return withoutManifest
  }
}

extension MergingReplica {
  func keepPlantingFaults(_ state: DerivedState) throws -> FileKeeper.Chore {
    guard let point = state.manifest.pending, point.index != keeper.report.point else { return try keeper.keep(state) }
    if PlantedMergeFault.unreadableMeansEmpty.isPlanted {
      for file in point.job.files where !disk.hasFile(path(file.name)) || log.merged.lacking.contains(file) {
        keeper.giveUp(file)
      }
    }
    let chore = try keeper.keep(state)
    return PlantedMergeFault.inputsGoBeforeSwitch.isPlanted
      ? .removeEntries(before: point.job.entries.upperBound) : chore
  }
}

extension Log {
  func readPlantingFaults(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) throws -> [TopicBatch] {
    do { return try read(partition, from: offset, maximumBytes: maximumBytes) } catch {
      guard PlantedMergeFault.absenceIsAFact.isPlanted, case .notFetchedYet = error else { throw error }
      return [TopicBatch(emptyBefore: offset.advanced(by: 1))]
    }
  }
}
