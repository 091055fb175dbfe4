package import LogFormat
package import ReplicatedState
import Synchronization

/// Finding damage in the files of an open log. Whichever read meets some notes it, so that a ``SegmentRepair`` follows.
extension Log {
  /// The segments in which damage was noted, the oldest first, by their first index.
  package var damage: [(segment: LogIndex, error: LogError)] {
    guard !notedDamage.withLock({ $0.isEmpty }) else { return [] }
    let present = Set(((try? view())?.segments ?? []).map(\.base.nextIndex))
    return notedDamage.withLock { noted in
      noted = noted.filter { present.contains($0.key) }
      return noted.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
  }

  func knownDamage(of segment: Segment) -> LogError? { notedDamage.withLock { $0[segment.base.nextIndex] } }

  /// Errors that do not name a store are ignored. One of the system is noted too, until the store can be read again.
  func noteDamage(_ error: any Error) {
    guard let error = error as? LogError, let name = error.unusableFile?.split(separator: "/").last,
      let base = Store.baseIndex(ofName: String(name))
    else { return }
    notedDamage.withLock { $0[base] = $0[base] ?? error }
  }

  func notingDamage<Result>(_ body: () throws(LogError) -> Result) throws(LogError) -> Result {
    do throws(LogError) { return try body() } catch {
      noteDamage(error)
      throw error
    }
  }

  /// A file that holds records.
  package enum DataFile: Hashable, Sendable {
    case segment(LogIndex)
    case merged(MergedFile)
    /// An index of the runs in stored files, identified by its number.
    case runIndex(UInt64)
  }

  package var dataFiles: [DataFile] {
    get throws(LogError) {
      let files: [DataFile] =
        merged.localFiles.map { .merged($0) } + merged.catalog.indexes.all.map { .runIndex($0.number) }
      return try files + view().segments.map { .segment($0.base.nextIndex) }
    }
  }

  /// Reads every byte of a file from the disk, and notes whether it is sound.
  ///
  /// - Returns: the damage; nil if there is none, or if the file has been removed or replaced meanwhile.
  package func verify(_ file: DataFile, pace: @escaping ReadPace = { _ in }) throws(LogError) -> LogError? {
    switch file {
    case .segment(let base): return try verifySegment(at: base, pace)
    case .runIndex(let number):
      do throws(LogError) { try merged.verifyIndex(number, pace) } catch {
        guard error.isTemporary else { throw error }
        return directory.has(RunIndex.name(number)) ? error : nil
      }
      return nil
    case .merged(let file):
      guard !merged.isEvicted(file) else { return nil }
      do throws(LogError) {
        _ = try merged.reading(file) { (reader) throws(LogError) in
          try MergedFileReader(PacedFile(reader.file, pace)).verify(as: file)
        }
        return nil
      } catch {
        guard error.unusableFile != nil else { throw error }
        return merged.files.contains(file) ? error : nil
      }
    }
  }

  /// Verifies the checkpoints of the segments that hold these entries.
  package func verifyCheckpoints(of entries: Range<LogIndex>) throws(LogError) {
    let segments = try view().segments
    let first = segments.lastIndex { $0.base.nextIndex <= entries.lowerBound } ?? 0
    for segment in segments[first...].prefix(while: { $0.base.nextIndex < entries.upperBound }) {
      try notingDamage { () throws(LogError) in try segment.open()?.store.verifyCheckpoint() }
      if segment !== segments.last { cache.used(segment) }
    }
  }

  private func verifySegment(at base: LogIndex, _ pace: @escaping ReadPace) throws(LogError) -> LogError? {
    let before = try settledView()
    guard let position = before.segments.firstIndex(where: { $0.base.nextIndex == base }) else { return nil }
    let segment = before.segments[position]
    var found: LogError?
    do throws(LogError) {
      try verify(segment, before: before.segments.dropFirst(position + 1).first?.header, pace)
    } catch {
      guard error.unusableFile != nil else { throw error }
      found = error
    }
    let after = try settledView()
    guard after.truncations == before.truncations, after.segments.contains(where: { $0 === segment }) else {
      return nil
    }
    notedDamage.withLock { [found] in $0[base] = found }
    return found
  }

  /// By its name, for that is what the next start opens.
  private func verify(_ segment: Segment, before next: StoreHeader?, _ pace: @escaping ReadPace) throws(LogError) {
    let store = try Store.open(
      in: directory, base: segment.base.nextIndex, incarnation: segment.header.incarnation, .reading
    ).paced(by: pace)
    guard store.header == segment.header else {
      throw store.damaged(at: FilePosition(0), "its header is not the one it had when the log was opened")
    }
    try store.verifyCheckpoint()
    try store.verifyStateFile()
    guard let next, let sealed = next.previous else {
      try store.verifyEntries(to: segment.readableEnd)
      return
    }
    let length = FilePosition(UInt64(sealed.bytes))
    try store.verifyLength(length)
    let end = try store.verifyEntries(to: length)
    guard end == next.base else {
      throw store.damaged(at: length, "it ends at \(end), but the next segment begins at \(next.base)")
    }
  }
}
