import LogFormat

extension RaftCore {
  @inline(__always)
  func isPlanted(_ fault: PlantedRaftFault) -> Bool { settings.isPlanted(fault) }

  /// Implements ``PlantedRaftFault/staleAppendTruncates``.
  mutating func plantTruncation(after last: RecordBatch?) {
    guard let last, last.index >= committedHere, last.index < log.lastIndex else { return }
    truncate(from: last.index.following, nextOffset: last.nextOffset)
    following.matched = last.index
  }

  /// Whether ``PlantedRaftFault/previousTermNotChecked`` accepts the batches: it accepts any that do not stop the
  /// log at once.
  func plantedContinues(_ batches: ArraySlice<RecordBatch>) -> Bool {
    guard isPlanted(.previousTermNotChecked), let first = batches.first else { return false }
    return first.index == log.end.nextIndex && first.baseOffset == log.end.nextOffset && first.term >= log.end.lastTerm
  }
}
