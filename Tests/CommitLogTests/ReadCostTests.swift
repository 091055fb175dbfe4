import Glibc
import NIOCore
import Synchronization
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

struct ReadCostTests {
  @Test(arguments: [10_000, 300_000], [false, true])
  func `A consumer of a backlog reads each byte about once`(recordBytes: Int, isSorted: Bool) throws {
    let disk = CountingFileSystem()
    let tiered = try TieredLog([TopicSettings(), TopicSettings()], fileSystem: disk)
    tiered.storesFiles = false
    let count = 6_000_000 / recordBytes
    for _ in 0..<count {
      for partition: UInt32 in [1, 2] { try tiered.write(to: partition, bytes: recordBytes) }
    }
    if isSorted { try tiered.seal() }
    try #require(tiered.manifest.files.isEmpty != isSorted)

    let before = disk.readBytes
    var next = Offset(0)
    var served = 0
    while next < Offset(UInt64(count)) {
      let batches = try tiered.log.read(PartitionNumber(1), from: next, maximumBytes: 1 << 20)
      try #require(batches.first?.baseOffset == next)
      next = try #require(batches.last).nextOffset
      served += batches.reduce(0) { $0 + $1.byteCount }
    }
    // A segment's index has no lengths, so its reads take a sixteenth more.
    #expect(disk.readBytes - before < served + served / (isSorted ? 100 : 10))
  }

  @Test func `Each operation of a sequential reader brings its full size`() throws {
    let disk = DiskFileSystem()
    let path = "/var/tmp/proglog-\(getpid())-sequential"
    let file = try #require(try disk.open(path, .created) as? DiskFile)
    try disk.remove(path)
    let operation = BackgroundWindow.operationBytes
    try file.write([ByteBuffer(repeating: 1, count: 4 * operation)], at: 0)
    try file.sync()
    _ = try file.read(at: 0, count: 1)
    file.evict()

    let blockBytes = 70_000
    for position in stride(from: 0, to: operation, by: blockBytes) {
      FileRange(file: file, position: UInt64(position), count: blockBytes)
        .load(readingAheadTo: UInt64(4 * operation), isSequential: position == 0)
    }
    #expect(file.isCached(at: 0, count: 2 * operation))
  }

  /// Like all pages on ZFS that are not mapped, a hole in tmpfs never enters the page cache.
  @Test(arguments: [1, 1 << 20])
  func `Reads stop waiting for the disk if the page cache lacks what was just read`(count: Int) throws {
    let disk = DiskFileSystem()
    let path = "/dev/shm/proglog-\(getpid())-\(count)"
    let file = try disk.open(path, .created)
    try disk.remove(path)
    try file.write([ByteBuffer(repeating: 1, count: 1)], at: 0)
    try file.truncate(to: 4 << 20)
    _ = try file.read(at: 0, count: 1)
    let seesPageCache = disk.scheduler.seesPageCache.load(ordering: .relaxed)
    try #require(seesPageCache)

    #expect(try file.read(at: 2 << 20, count: count).readableBytes == count)
    let hole = try #require(file as? DiskFile)
    #expect(hole.isCached(at: 2 << 20, count: count))
  }
}
