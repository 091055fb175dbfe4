import LogFormat
import Testing

@testable import KafkaServer
@testable import ReplicaInterface

@Suite struct EpochSearchTests {
  private typealias Batch = (offsets: Range<UInt64>, epoch: Int32)

  private func search(_ epoch: Int32, in batches: [Batch], _ extent: Range<UInt64>) -> (end: UInt64, reads: Int) {
    var search = EpochSearch(
      epoch: epoch, in: LogExtent(start: Offset(extent.lowerBound), end: Offset(extent.upperBound)))
    var reads = 0
    while let offset = search.next {
      reads += 1
      let batch = batches.first { $0.offsets.upperBound > offset.rawValue }
      search.take(
        batch.map { .init(offsets: Offset($0.offsets.lowerBound)..<Offset($0.offsets.upperBound), epoch: $0.epoch) })
    }
    return (search.end.rawValue, reads)
  }

  @Test func `An epoch ends at the first batch of a later one, whatever compaction has removed`() {
    let all: [Batch] = [(0..<3, 1), (3..<4, 1), (4..<9, 2), (9..<10, 2), (10..<11, 5), (11..<17, 5), (17..<18, 6)]
    for kept in 0..<(1 << all.count) {
      for start: UInt64 in [0, 5, 10, 18] {
        let batches = all.indices.filter { kept >> $0 & 1 == 1 }.map { all[$0] }.filter {
          $0.offsets.upperBound > start
        }
        for epoch: Int32 in 0...6 {
          let expected = batches.first { $0.epoch > epoch }.map { max(start, $0.offsets.lowerBound) } ?? 18
          #expect(search(epoch, in: batches, start..<18).end == expected, "epoch \(epoch) in \(batches)")
        }
      }
    }
  }

  @Test func `The reads grow with the logarithm of what came after the epoch`() {
    for (later, mostReads) in [(0, 1), (3, 5), (1000, 20), (9999, 28)] {
      let first = UInt64(10_000 - later)
      let batches: [Batch] = (0..<UInt64(10_000)).map { ($0..<$0 + 1, $0 < first ? 1 : 2) }
      let found = search(1, in: batches, 0..<10_000)
      #expect(found.end == first && found.reads <= mostReads, "\(later): \(found)")
    }
  }
}
