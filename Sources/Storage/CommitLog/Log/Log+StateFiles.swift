package import LogFormat
import ReplicatedState
import Synchronization

/// Writing ``StateFile``s. Call these from one task, beside the writer: they block on the disk.
extension Log {
  /// Whether ``saveState(forStartBefore:)`` has anything to write.
  package func needsState(forStartBefore start: LogIndex) -> Bool {
    unsavedState.withLock { $0 != nil } || segmentLackingState(before: start) != nil
  }

  /// Writes the state before a recent segment, if opening the log would otherwise replay too much. Then writes the state before the
  /// segment that will be the first once all entries before `start` are removed, which lets them be removed.
  package func saveState(forStartBefore start: LogIndex) throws(LogError) {
    // Kept no longer after a failure: it shares less and less memory with the present state.
    if let (header, state) = unsavedState.withLock({ $0.take() }), isSegment(header) { try save(state, before: header) }
    guard let segment = segmentLackingState(before: start) else { return }
    try save(try checkpoint(before: segment.base.nextIndex).state, before: segment.header)
  }

  private func save(_ state: DerivedState, before header: StoreHeader) throws(LogError) {
    try StateFile(of: header, in: directory).write(state)
    // The segment may have been removed meanwhile.
    if !isSegment(header) { try directory.remove(Store.name(header.base.nextIndex, suffix: StateFile.suffix)) }
  }

  private func isSegment(_ header: StoreHeader) -> Bool {
    (try? view())?.segments.contains { $0.base == header.base } ?? false
  }

  private func segmentLackingState(before start: LogIndex) -> Segment? {
    guard let segment = (try? view())?.segments.dropFirst().last(where: { $0.base.nextIndex <= start }) else {
      return nil
    }
    return segment.hasOwnState(in: directory) ? nil : segment
  }
}

extension Segment {
  /// Whether the log can start with it.
  func hasOwnState(in directory: Directory) -> Bool {
    !header.omitsLargeTables || StateFile(of: header, in: directory).exists
  }
}

extension LogState {
  /// Segments with this many times the bytes of the large tables share a ``StateFile``. That bounds both what the files add to the disk
  /// and what opening the log replays.
  private static let bytesPerStateByte: UInt64 = 4

  /// Whether the next segment's checkpoint is to leave out the large tables.
  var omitsLargeTables: Bool {
    derived.clusterVersion.has(.checkpointSections) && derived.largeTableBytes > configuration.maximumInlineTableBytes
  }

  /// For a last segment that was just begun.
  var needsStateFile: Bool {
    guard lastSegment.header.omitsLargeTables else { return false }
    var bytes: UInt64 = 0
    for (segment, next) in zip(segments.dropLast().reversed(), segments.reversed()) {
      bytes += UInt64(next.header.previous?.bytes ?? 0)
      if segment.hasOwnState(in: directory) { break }
    }
    return bytes >= Self.bytesPerStateByte * UInt64(derived.largeTableBytes)
  }
}
