import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@testable import Broker

@Suite struct ReadAheadTests {
  private typealias Reads = ReadAhead<String>

  private static func reader(_ partition: UInt32, of connection: Int = 1) -> Reads.Reader {
    Reads.Reader(connection: connection, partition: PartitionNumber(partition), isolation: .readUncommitted)
  }

  private static func time(_ milliseconds: Int64) -> NIODeadline { .uptimeNanoseconds(0) + .milliseconds(milliseconds) }

  /// How many partitions of a connection get a read.
  private func fill(_ reads: inout Reads, connection: Int, bytes: Int, at time: Int64 = 0) -> Int {
    var count: UInt32 = 0
    while reads.begin(
      for: Self.reader(count, of: connection), at: Offset(0), bytes: bytes, now: Self.time(time), start: { "read" })
    { count += 1 }
    return Int(count)
  }

  @Test func `A read serves its own reader at its own offset, until that moves on or it expires`() {
    var reads = Reads()
    for name in ["first", "second"] {
      _ = reads.begin(for: Self.reader(1), at: Offset(10), bytes: 100, now: Self.time(0)) { name }
    }
    var committed = Self.reader(1)
    committed.isolation = .readCommitted
    for other in [committed, Self.reader(2), Self.reader(1, of: 2)] {
      #expect(reads.read(for: other, at: Offset(10), now: Self.time(0)) == nil)
    }
    #expect(reads.read(for: Self.reader(1), at: Offset(11), now: Self.time(0)) == nil)
    #expect(reads.read(for: Self.reader(1), at: Offset(10), now: Self.time(2000)) == nil)
    reads.move(Self.reader(1), to: Offset(10))
    #expect(reads.read(for: Self.reader(1), at: Offset(10), now: Self.time(1999)) == "first")
    reads.move(Self.reader(1), to: Offset(20))
    #expect(reads.read(for: Self.reader(1), at: Offset(10), now: Self.time(0)) == nil)
  }

  @Test(arguments: [(9, false), (15, true), (19, true), (20, false)])
  func `The rest of a read serves a reader that has taken only a part`(next: UInt64, isKept: Bool) {
    var reads = Reads()
    _ = reads.begin(for: Self.reader(1), at: Offset(10), bytes: 100, now: Self.time(0)) { "first" }
    reads.extend(for: Self.reader(1), at: Offset(10), to: Offset(20))
    _ = reads.begin(for: Self.reader(1), at: Offset(next), bytes: 100, now: Self.time(1)) { "second" }
    #expect(reads.read(for: Self.reader(1), at: Offset(next), now: Self.time(2)) == (isKept ? "first" : "second"))
  }

  @Test(arguments: [(1, 16), (1 << 20, 16), (4 << 20, 4)])
  func `A connection and the node have limits, and reads that expire free their share`(bytes: Int, count: Int) {
    var reads = Reads()
    #expect((1...5).map { fill(&reads, connection: $0, bytes: bytes) } == [count, count, count, count, 0])
    #expect(fill(&reads, connection: 5, bytes: bytes, at: 2000) == count)
  }

  @Test func `A partition that needs no read takes no share`() {
    var reads = Reads()
    for partition: UInt32 in 100..<200 {
      let hasSpace = reads.begin(for: Self.reader(partition), at: Offset(0), bytes: 1, now: Self.time(0)) { nil }
      #expect(hasSpace)
    }
    #expect(fill(&reads, connection: 1, bytes: 1) == 16)
  }
}
