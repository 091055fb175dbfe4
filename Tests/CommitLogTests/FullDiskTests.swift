import Glibc
import NIOCore
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// A file system of a given size, unmounted with the value.
private final class SmallFileSystem: Sendable {
  private static let prefix = "/tmp/commitlog-full-"
  let path: String

  init(bytes: Int, inodes: Int? = nil) throws {
    Self.removeStale()
    path = Self.prefix + "\(getpid())-\(UInt32.random(in: 0 ... .max))"
    _ = try DiskFileSystem().makeDirectory(path)
    guard mount("tmpfs", path, "tmpfs", 0, "size=\(bytes)" + (inodes.map { ",nr_inodes=\($0)" } ?? "")) == 0 else {
      let number = errno
      rmdir(path)
      throw LogError.failed("mount", path, errno: number)
    }
  }

  deinit {
    Self.unmount(path)
  }

  private static func unmount(_ path: String) {
    umount2(path, Int32(2))  // MNT_DETACH
    rmdir(path)
  }

  /// Those of runs that were killed.
  private static func removeStale() {
    guard let names = try? Files.list("/tmp") else { return }
    for name in names where ("/tmp/" + name).hasPrefix(prefix) {
      let rest = ("/tmp/" + name).dropFirst(prefix.count)
      if let pid = pid_t(rest.prefix { $0.isNumber }), kill(pid, 0) != 0 { unmount("/tmp/" + name) }
    }
  }
}

@Suite(
  "Full disk", .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
  .enabled(if: geteuid() == 0, "needs root, to mount a small file system"))
struct FullDiskTests {
  private static let configuration = Log.Configuration(
    maximumStoreBytes: 32 << 10, maximumIndexBytes: 4096, preallocationBytes: 8192, reserveBytes: 16 << 10)

  @Test(
    "a full disk refuses appends as a whole, keeps reads, and takes appends again when there is space", arguments: 1...5
  )
  func appends(batchesAtOnce: Int) throws {
    let disk = try SmallFileSystem(bytes: 256 << 10)
    var log = try Log(directory: disk.path, configuration: Self.configuration)
    var count = 0
    var refusals = 0
    while refusals < 3 {
      var end = log.acceptedEnd
      let before = end
      var batches: [RecordBatch] = []
      for number in 0..<batchesAtOnce {
        let batch = log.next(["\(count + number) " + String(repeating: "x", count: 3000)], after: end)
        end = end.after(batch)
        batches.append(batch)
      }
      do throws(LogError) {
        try log.append(batches)
        try log.flush()
        count += batchesAtOnce
      } catch {
        guard case .noSpace = error else { throw error }
        refusals += 1
        #expect(log.acceptedEnd == before)
        #expect(try log.values().count == count)
      }
    }
    #expect(count > 40)
    try log.removeSegments(before: Offset(UInt64(count / 2)))
    try log.add(["there is room"])
    try log.close()
    log = try Log(directory: disk.path, configuration: Self.configuration)
    #expect(log.flushedEnd.nextOffset == Offset(UInt64(count + 1)))
    #expect(try log.values().last == "there is room")
  }

  @Test("a log on a full disk can be opened and read")
  func opening() throws {
    let disk = try SmallFileSystem(bytes: 64 << 10)
    var log = try Log(directory: disk.path, configuration: Self.configuration)
    let error = #expect(throws: LogError.self) {
      while true {
        try log.add([String(repeating: "x", count: 1000)])
        try log.flush()
      }
    }
    guard case .noSpace = error else {
      Issue.record("\(String(describing: error))")
      return
    }
    let end = log.flushedEnd
    try log.close()
    let filler = try DiskFile(disk.path + "/filler", .created)
    while (try? filler.write([ByteBuffer(repeating: 1, count: 4096)], at: try filler.size())) != nil {}
    log = try Log(directory: disk.path, configuration: Self.configuration)
    #expect(log.flushedEnd == end)
  }

  /// A log of records to the last byte, and beside it a file that has what the disk had left.
  private func fullLog(on disk: SmallFileSystem, _ configuration: Log.Configuration) throws -> Log {
    let log = try Log(directory: disk.path, configuration: configuration)
    while (try? log.add([String(repeating: "x", count: 1000)])) != nil { try log.flush() }
    let filler = try DiskFile(disk.path + "/filler", .created)
    while (try? filler.write([ByteBuffer(repeating: 1, count: 4096)], at: try filler.size())) != nil {}
    return log
  }

  @Test(
    "a disk without a free byte takes entries without records, and removes all that is due, the only segment too",
    arguments: [32 << 10, 1 << 20])
  func reserve(storeBytes: Int) throws {
    let disk = try SmallFileSystem(bytes: 256 << 10)
    var configuration = Self.configuration
    configuration.maximumStoreBytes = storeBytes
    var log = try fullLog(on: disk, configuration)
    #expect((log.segmentCount == 1) == (storeBytes > 256 << 10))
    let end = log.acceptedEnd
    func retention(_ time: Int64) -> RecordBatch {
      entry(.retention(from: end.nextOffset, timestamp: Timestamp(microseconds: time)), after: log.acceptedEnd)
    }
    try log.add([])
    try log.append([retention(1)])
    try log.flush()
    // Another leader's entry takes the place of the last one.
    try log.truncate(from: end.nextIndex.advanced(by: 1))
    try log.append([retention(2)])
    try log.flush()
    // Larger than what the blocks of the last entries have left.
    #expect(throws: LogError.self) { try log.add([String(repeating: "x", count: 30_000)]) }
    #expect(!log.hasFailed && log.startOffset == Offset(0))

    try log.removeSegments(before: end.nextOffset)
    #expect(log.startOffset == end.nextOffset && log.segmentCount == 1)
    try log.add(["there is room"])
    try log.close()
    log = try Log(directory: disk.path, configuration: configuration)
    #expect(try log.values() == ["there is room"])
  }

  @Test("a disk without a free inode takes entries without records, and records again when it has inodes")
  func inodes() throws {
    let disk = try SmallFileSystem(bytes: 4 << 20, inodes: 64)
    var configuration = Self.configuration
    configuration.reserveBytes = 64 << 10
    let log = try Log(directory: disk.path, configuration: configuration)
    var fillers = 0
    while (try? DiskFile("\(disk.path)/filler-\(fillers)", .created)) != nil { fillers += 1 }
    while (try? log.add([String(repeating: "x", count: 1000)])) != nil { try log.flush() }
    let values = try log.values()
    #expect(!values.isEmpty && log.segmentCount == 1 && !log.hasSpace(for: 1000))

    try log.append([entry(.mergeChange(.endSegment, timestamp: Timestamp(microseconds: 1)), after: log.acceptedEnd)])
    try log.flush()
    #expect(log.segmentCount == 2)
    #expect(throws: LogError.self) { try log.add(["no room"]) }
    #expect(try log.values() == values)

    for number in 0..<fillers { try Files.remove("\(disk.path)/filler-\(number)") }
    #expect(log.hasSpace(for: 1000))
    try log.add(["there is room"])
  }

  private func entry(_ batch: RecordBatch, after end: LogEnd) -> RecordBatch {
    batch.stamped(
      index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: Timestamp(microseconds: 1))
  }

  @Test("what is committed is known after a start on a full disk; a version that knows no reserve removes it")
  func commitNote() throws {
    let disk = try SmallFileSystem(bytes: 256 << 10)
    var log = try fullLog(on: disk, Self.configuration)
    #expect(log.committedWhenFull == nil)
    log.noteCommitted(LogIndex(7))
    try log.close()
    log = try Log(directory: disk.path, configuration: Self.configuration)
    #expect(log.committedWhenFull == LogIndex(7))
    try log.close()
    #expect(LogState.reserveName.hasSuffix(Directory.temporarySuffix))
    try Files.remove(disk.path + "/" + LogState.reserveName)
    log = try Log(directory: disk.path, configuration: Self.configuration)
    #expect(log.committedWhenFull == nil)
    #expect(try log.values().count > 100)
  }

  @Test("what is not committed stays, though no record in it is kept")
  func uncommitted() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: small)
    try log.add(["one"])
    try log.add([])
    try log.flush()
    #expect(try log.removeSegments(before: Offset(1), committed: LogIndex(1)).nextIndex == LogIndex(1))
    #expect(try log.removeSegments(before: Offset(1), committed: LogIndex(2)).nextIndex == LogIndex(3))
  }
}
