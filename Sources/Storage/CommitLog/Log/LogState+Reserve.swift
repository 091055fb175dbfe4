import LogFormat

/// Blocks and inodes kept for what must be written on a full disk, so that it can be led out of that.
///
/// Records are refused when the disk has no more; what the log writes beside them then takes blocks from the reserve: the first
/// entry of a term, members, retention, the note of a cut, the next segment. Records are taken again when the reserve is whole.
///
/// The file holds nothing but a ``CommitNote``, which may be missing. So it has no order with anything: whatever a crash leaves of it
/// is filled up again.
extension LogState {
  /// With the suffix of a file that is being made, so that a version that knows no reserve removes it and has its space.
  static let reserveName = "reserve" + Directory.temporarySuffix
  /// The reserve is released in this many parts. One is enough for most writes, and the rest stays reserved if another
  /// process fills the disk.
  private static let shareOfReserve = 8
  /// A new segment may take two, for its store and an index of the segment before it.
  private static let inodesInReserve = 6
  /// The first block stays, for the note.
  private static let blockBytes = 4096

  /// Finds what an earlier run has left of the reserve, and fills it up if the disk lets it.
  /// - Returns: up to where the log is known to be committed.
  mutating func openReserve() -> LogIndex? {
    var note: CommitNote?
    missingInodes = configuration.reserveBytes > 0 ? Self.inodesInReserve : 0
    do throws(LogError) {
      if directory.has(Self.reserveName) {
        let file = try directory.open(Self.reserveName, .existing)
        reservedBytes = min(Int(clamping: try file.size()), configuration.reserveBytes)
        note = CommitNote(try file.read(at: 0, count: CommitNote.bytes), seed: incarnation.checksumSeed)
      }
      try fillReserve()
    } catch {
      // The first record tries again, and tells.
    }
    return note?.index
  }

  /// Notes up to where the log is committed, where there is space for that whatever else there is. That it fails is no failure of the log.
  func noteCommitted(_ index: LogIndex) {
    guard failure == nil, reservedBytes >= CommitNote.bytes else { return }
    do throws(LogError) {
      let file = try directory.open(Self.reserveName, .existing)
      try file.write([CommitNote(index: index).encoded(seed: incarnation.checksumSeed)], at: 0)
      try file.sync()
    } catch {}
  }

  mutating func fillReserve() throws(LogError) {
    try fillBlocks()
    guard missingInodes > 0 else { return }
    // All or none, as with the blocks: a merge may need the few that are free.
    var inodes: [HeldInode] = []
    while inodes.count < missingInodes, let inode = try directory.fileSystem.holdInode(in: directory.path) {
      inodes.append(inode)
    }
    reservedInodes += inodes
    missingInodes = 0
  }

  private mutating func fillBlocks() throws(LogError) {
    guard reservedBytes < configuration.reserveBytes else { return }
    let file = try directory.open(Self.reserveName, .kept)
    do throws(LogError) {
      try file.allocate(from: UInt64(reservedBytes), to: UInt64(configuration.reserveBytes))
    } catch {
      // Some systems keep what there was space for.
      try file.truncate(to: UInt64(reservedBytes))
      throw error
    }
    reservedBytes = configuration.reserveBytes
  }

  /// Makes a change that leaves the log as it was when the disk is full, and has it tried again with space from the reserve.
  mutating func drawingOnReserve<Result>(
    _ change: (inout LogState) throws(LogError) -> Result
  ) throws(LogError) -> Result {
    while true {
      do throws(LogError) {
        return try change(&self)
      } catch {
        guard case .noSpace = error, failure == nil, reservedBytes > Self.blockBytes else { throw error }
        let share = max(configuration.reserveBytes / Self.shareOfReserve, Self.blockBytes)
        let rest = max(Self.blockBytes, reservedBytes - share)
        try directory.open(Self.reserveName, .existing).truncate(to: UInt64(rest))
        reservedBytes = rest
        // The error does not say which of the two is lacking.
        if reservedInodes.popLast() != nil { missingInodes += 1 }
      }
    }
  }
}
