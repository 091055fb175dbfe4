import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

@Suite("The end of a log after a loss of power")
struct UnverifiedTailTests {
  enum Damage: CaseIterable {
    case none, header, firstBatch, lastBatch, dropped
  }

  private static let markBytes = 24

  private func open(_ directory: TemporaryDirectory, boot: UInt64?) throws -> Log {
    try Log(directory: directory.path, configuration: medium, fileSystem: DiskFileSystem(bootID: boot)) { _ in true }
  }

  /// A log whose last write of two batches was synced in boot 1, with the file `end` as it was before that.
  private func crashed(_ damage: Damage, keepsSyncMark: Bool = false) throws -> TemporaryDirectory {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let log = try open(directory, boot: 1)
    let kept = log.next(["kept"])
    try log.append([kept])
    try log.flush()
    let endMark = try Files.read(directory.path + "/" + EndMark.name)
    let first = log.next(["first"])
    try log.append([first, log.next(["last"], after: log.acceptedEnd.after(first))])
    try log.flush()
    if keepsSyncMark { log.mark() }
    let copy = try Files.copy(directory.path)
    try Files.write(copy.path + "/" + EndMark.name, endMark)
    let store = try #require(try Files.names(copy.path, ".store").last)
    var bytes = try Files.read(store)
    let write = Files.firstBatch + kept.byteCount
    let firstBatch = write + SyncMark.bytes
    switch damage {
    case .none: break
    case .header: bytes[firstBatch + first.byteCount + BatchLayout.index] ^= 1
    case .firstBatch: bytes[firstBatch + BatchLayout.payload] ^= 1
    case .lastBatch: bytes[firstBatch + first.byteCount + BatchLayout.payload] ^= 1
    case .dropped: for position in write..<bytes.count { bytes[position] = 0 }
    }
    try Files.write(store, bytes)
    return copy
  }

  @Test(
    "whatever became of the last write, the tail is unverified, through kills and clean stops, until it is verified",
    arguments: zip(Damage.allCases, [3, 2, 1, 2, 1]))
  func remembered(damage: Damage, entries: Int) throws {
    let directory = try crashed(damage)
    for closes in [false, true, false] {
      let log = try open(directory, boot: 2)
      #expect(log.recovery.isTailUnverified && log.recovery.lostThrough == nil)
      #expect(try log.values().count == entries)
      if closes { try log.close() }
    }
    try open(directory, boot: 2).noteVerifiedTail()
    #expect(try !open(directory, boot: 2).recovery.isTailUnverified)
    #expect(try open(directory, boot: 3).recovery.isTailUnverified)
  }

  @Test("a kill or a clean stop leaves the tail verified, unless the boot is unknown or a torn tail is cut")
  func withoutPowerLoss() throws {
    let directory = try crashed(.none)
    #expect(try !open(directory, boot: 1).recovery.isTailUnverified)
    try open(directory, boot: 1).close()
    #expect(try !open(directory, boot: nil).recovery.isTailUnverified)
    #expect(try open(directory, boot: nil).recovery.isTailUnverified)
    let torn = try crashed(.lastBatch)
    for _ in 0..<2 { #expect(try open(torn, boot: 1).recovery.isTailUnverified) }
  }

  @Test("damage in a last write whose sync mark is there is a loss of one entry at least")
  func marked() throws {
    let directory = try crashed(.firstBatch, keepsSyncMark: true)
    for _ in 0..<2 {
      let log = try open(directory, boot: 1)
      #expect(log.recovery.lostThrough == EntryID(index: LogIndex(2), term: Term(1)) && log.recovery.isTailUnverified)
      #expect(try log.values() == ["kept"])
    }
  }

  @Test("an earlier release's file is trusted unless a tail is cut, and its 24 bytes keep their meaning")
  func earlierRelease() throws {
    for damage in [Damage.none, .lastBatch] {
      let directory = try crashed(damage)
      let path = directory.path + "/" + EndMark.name
      try Files.write(path, Array(try Files.read(path).prefix(Self.markBytes)))
      #expect(try open(directory, boot: 2).recovery.isTailUnverified == (damage == .lastBatch))
      #expect(try Files.read(path)[8] == (damage == .lastBatch ? 2 : 3))
    }
  }

  @Test("a file that is missing or damaged vouches for nothing", arguments: [nil, 8, 32] as [Int?])
  func unreadable(flippedByte: Int?) throws {
    let directory = try crashed(.none)
    let path = directory.path + "/" + EndMark.name
    var bytes = try Files.read(path)
    try Files.remove(path)
    if let flippedByte {
      bytes[flippedByte] ^= 1
      try Files.write(path, bytes)
    }
    #expect(try open(directory, boot: 1).recovery.isTailUnverified)
  }

  @Test("the kernel tells its boot")
  func bootID() {
    #expect(DiskFileSystem().bootID != nil)
  }
}
