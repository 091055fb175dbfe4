import CommitLog
import Testing

@testable import Replication

@Suite struct SpaceEstimateTests {
  private var estimate = SpaceEstimate()

  /// 8 MiB are required.
  private func space(freeMebibytes: UInt64) -> DiskSpace {
    DiskSpace(freeBytes: freeMebibytes << 20, totalBytes: 100 << 20, segmentBytes: 1 << 20)
  }

  @Test mutating func `Producers are refused before the next report, and accepted after it`() {
    estimate.proposed(bytes: 50 << 20)
    // 1 MiB was not committed when the members were asked.
    estimate.reported(space(freeMebibytes: 20), includedBytes: 49 << 20)
    estimate.proposed(bytes: 11 << 20)
    #expect(estimate.shortage == nil)
    estimate.proposed(bytes: 1 << 20)
    #expect(estimate.shortage == space(freeMebibytes: 7))
    estimate.proposed(bytes: 10 << 20)
    #expect(estimate.shortage == space(freeMebibytes: 0))
    estimate.reported(space(freeMebibytes: 9), includedBytes: estimate.proposedBytes)
    #expect(estimate.shortage == nil)
  }

  @Test mutating func `A new leader goes by its own disk, and a follower refuses nothing`() {
    estimate.ownSpace = space(freeMebibytes: 9)
    estimate.proposed(bytes: 50 << 20)
    estimate.roleChanged(isLeader: true)
    #expect(estimate.shortage == nil)
    estimate.proposed(bytes: 2 << 20)
    #expect(estimate.shortage == space(freeMebibytes: 7))
    estimate.roleChanged(isLeader: false)
    #expect(estimate.shortage == nil)
  }
}
