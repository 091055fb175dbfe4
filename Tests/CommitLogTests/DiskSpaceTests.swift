import ReplicatedState
import Testing

@testable import CommitLog
@testable import LogFormat

@Suite struct DiskSpaceTests {
  private func space(free: UInt64, of total: UInt64) -> DiskSpace {
    DiskSpace(freeBytes: free << 20, totalBytes: total << 20, segmentBytes: 64 << 20)
  }

  @Test func `Five segments stay free, or a quarter of a small disk`() {
    #expect([480, 479, 320, 319].map { space(free: $0, of: 1400).pressure } == [.ample, .low, .low, .short])
    #expect([384, 383, 256, 255].map { space(free: $0, of: 1024).pressure } == [.ample, .low, .low, .short])
  }

  @Test func `Without merges a third of a segment stays free, of which the reserve is two thirds`() {
    let spaces = ([10_000, 1024, 64, 24] as [UInt64]).map {
      DiskSpace(freeBytes: $0 << 20, totalBytes: $0 << 20, segmentBytes: 64 << 20, needsMerges: false)
    }
    #expect(spaces.map { $0.requiredBytes >> 20 } == [21, 21, 16, 6])
    #expect(spaces.map { $0.reserveBytes(largestFileBytes: 0, preallocationBytes: 0) >> 20 } == [14, 14, 10, 4])
  }

  /// The manual asks for the limit, two segments and 4 MiB. The log must pass its limit before retention deletes.
  @Test(arguments: [1, 4, 8, 64, 1024] as [UInt64])
  func `A disk of the manual's size admits producers until the log is over its limit`(mebibytes: UInt64) {
    let segment = mebibytes << 20
    let spare = 2 * segment + (4 << 20)
    // A follower with other borders keeps a segment more than its leader.
    let log = Log.Configuration()
    let taken = segment + min(UInt64(log.preallocationBytes), segment) + UInt64(log.reserveBytes)
    let space = DiskSpace(
      freeBytes: spare - taken, totalBytes: 64 * segment + spare, segmentBytes: segment, needsMerges: false)
    #expect(space.admits(.producer))
  }

  @Test func `The reserve alone lets a merge write a segment, or three quarters of a file`() {
    func reserve(of total: UInt64, largestFile: UInt64 = 0) -> UInt64 {
      space(free: total, of: total).reserveBytes(largestFileBytes: largestFile << 20, preallocationBytes: 8 << 20) >> 20
    }
    #expect([reserve(of: 1024), reserve(of: 10_000, largestFile: 256), reserve(of: 300)] == [92, 213, 0])
    // The log takes its own reserve and its preallocation first.
    #expect(space(free: reserve(of: 1024) - 9, of: 1024).mergeBytes >= 64 << 20)
    #expect(space(free: reserve(of: 10_000, largestFile: 200) - 9, of: 10_000).mergeBytes >= 150 << 20)
  }

  @Test func `A reserve that a crash has left is removed when the log is opened`() throws {
    let directory = try TemporaryDirectory()
    func isThere() -> Bool { DiskFileSystem().hasFile("\(directory.path)/merge-reserve.new") }
    let log = try Log(directory: directory.path)
    let reserve = MergeReserve(in: log)
    for bytes in [8192, 0, 4096] as [UInt64] {
      try reserve.resize(to: bytes)
      #expect(reserve.withBytes { $0 } == bytes && isThere() == (bytes > 0))
    }
    try log.close()
    try Log(directory: directory.path).close()
    #expect(!isThere())
  }
}
