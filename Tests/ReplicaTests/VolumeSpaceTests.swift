import Glibc
import Testing

@testable import Replication

struct VolumeSpaceTests {
  private static let largest = VolumeSpace.largestBytes

  private func space(blocks: UInt, free: UInt, inodes: UInt = 0, freeInodes: UInt = 0) -> VolumeSpace? {
    var answer = statvfs()
    answer.f_frsize = 1 << 20
    answer.f_blocks = blocks
    answer.f_bavail = free
    answer.f_files = inodes
    answer.f_favail = freeInodes
    return VolumeSpace(answer, segmentBytes: 64 << 20)
  }

  @Test(arguments: [(1 << 43) - 1, 1 << 44, .max] as [UInt])
  func `A volume of exbibytes counts as the largest size`(blocks: UInt) {
    let space = space(blocks: blocks, free: blocks)
    #expect(space?.totalBytes == Self.largest && space?.freeBytes == Self.largest)
  }

  @Test(
    arguments: [(0, 0, 500), (100, 0, 0), (100, 2, 32), (100, 90, 500), (100, .max, 500)] as [(UInt, UInt, UInt64)])
  func `Free space ends with the inodes, if there is a number of them`(inodes: UInt, free: UInt, mebibytes: UInt64) {
    let space = space(blocks: 1000, free: 500, inodes: inodes, freeInodes: free)
    #expect(space?.totalBytes == 1000 << 20)
    #expect(space?.freeBytes == mebibytes << 20)
  }

  @Test func `Zeros are no size`() {
    #expect(space(blocks: 0, free: 0) == nil)
  }
}
