import Testing

@testable import Replication

struct FollowerModeTests {
  /// Returns in how many of 100 seconds the node is write-only.
  private func writeOnlySeconds(entries: UInt64, bytes: UInt64, lasting: UInt64 = 100, readAt: UInt64? = nil) -> Int {
    var mode = FollowerMode(.init())
    return (0...100 as ClosedRange<UInt64>).count { second in
      mode.tick(entries: 1000 + entries * min(second, lasting), bytes: bytes * min(second, lasting))
      if second == readAt { mode.noteReader() }
      return mode.isWriteOnly
    }
  }

  @Test func `Many entries or many bytes make a follower write-only`() {
    #expect(writeOnlySeconds(entries: 49, bytes: 1_000_000) == 0)
    #expect(writeOnlySeconds(entries: 50, bytes: 5000) == 100)
    #expect(writeOnlySeconds(entries: 1, bytes: 1 << 20) == 100)
  }

  @Test func `A burst counts for ten seconds, and a reader for a minute`() {
    #expect(writeOnlySeconds(entries: 50, bytes: 0, lasting: 1) == 10)
    #expect(writeOnlySeconds(entries: 50, bytes: 0, readAt: 20) == 40)
  }
}
