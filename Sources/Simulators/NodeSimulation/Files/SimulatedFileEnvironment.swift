import CommitLog
import LogFormat
import NIOCore
import Replication
import SimulatorCore

/// The disk of a simulated process, as its merges and its retention note use it.
struct SimulatedFileEnvironment: FileEnvironment {
  let process: SimulatedProcess
  /// Returns the space that other processes have taken.
  let foreignBytes: @Sendable () -> Int

  var volume: (free: UInt64, all: UInt64)? {
    let (free, all) = process.disk.volume
    return (free - min(free, UInt64(foreignBytes())), all)
  }

  func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    process.runBlocking(work)
  }

  /// Blocking work is one event, in which no time passes.
  func pause(until deadline: NIODeadline, isCancelled: () -> Bool) -> Bool { !isCancelled() }

  func readSmallFile(_ path: String) throws -> [UInt8]? {
    try process.disk.checkPermission(for: path)
    return process.disk.content(of: path)
  }

  func replaceSmallFile(_ path: String, with bytes: [UInt8]) throws {
    let (disk, temporary) = (process.disk, path + ".new")
    defer { try? disk.remove(temporary) }
    let file = try disk.open(temporary, .created)
    try file.write([ByteBuffer(bytes: bytes)], at: 0)
    try file.sync()
    try disk.rename(temporary, to: path)
    try disk.syncDirectory(Node.directory)
  }

  func removeSmallFile(_ path: String) throws {
    try process.disk.remove(path)
    try process.disk.syncDirectory(Node.directory)
  }
}

extension SimulatedDisk {
  /// Far more than a run writes, and too little for a `MergeReserve`, whose megabytes would slow every run down.
  private static let unlimitedBytes = 8 << 20

  var volume: (free: UInt64, all: UInt64) {
    let capacity = capacityBytes ?? Self.unlimitedBytes
    return (UInt64(max(0, capacity - usedBytes)), UInt64(capacity))
  }
}
