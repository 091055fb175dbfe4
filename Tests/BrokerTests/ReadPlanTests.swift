import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@testable import Broker

@Suite struct ReadPlanTests {
  /// 100 batches of ten records each.
  private func log(recordBytes: Int, aborted: Int = 0) -> [StoredRecords] {
    (0..<100).map { number in
      var builder = TopicBatch.Builder()
      for _ in 0..<10 {
        builder.append(key: nil, value: ByteBuffer(repeating: 0, count: recordBytes), timestamp: .init(milliseconds: 1))
      }
      var batch = builder.finish()
      batch.stamp(baseOffset: Offset(UInt64(10 * number)), term: Term(1))
      return number < aborted ? .aborted(batch) : .topic(batch)
    }
  }

  private func run(_ plan: ReadPlan, on log: [StoredRecords]) -> (kept: [StoredRecords], batches: Int, reads: Int) {
    var plan = plan
    var (batches, reads) = (0, 0)
    while let step = plan.next {
      var read: [StoredRecords] = []
      for batch in log where batch.nextOffset > step.offset {
        if !read.isEmpty, read.reduce(batch.byteCount, { $0 + $1.byteCount }) > step.bytes { break }
        read.append(batch)
      }
      plan.add(read)
      batches += read.count
      reads += 1
    }
    return (plan.batches, batches, reads)
  }

  @Test(
    "little more is read than the records that were asked for",
    arguments: [
      (1000, 0, 1, 1, 1), (1000, 9, 2, 2, 2), (1000, 0, 100, 11, 2), (200, 0, 500, 59, 1), (1000, 995, 100, 1, 2),
      (200, 0, nil, 100, 1),
    ] as [(Int, UInt64, Int?, Int, Int)])
  func follows(recordBytes: Int, offset: UInt64, records: Int?, batches: Int, reads: Int) {
    let result = run(
      ReadPlan(from: Offset(offset), bytes: 1 << 20, records: records), on: log(recordBytes: recordBytes))
    let count = result.kept.reduce(0) { $0 + $1.recordCount(from: Offset(offset)) }
    #expect(count >= min(records ?? 1000, 1000 - Int(offset)))
    #expect(result.batches <= batches && result.reads <= reads, "\(result.batches) batches in \(result.reads) reads")
  }

  @Test func `The limit in bytes holds for all reads together`() {
    let result = run(ReadPlan(from: Offset(0), bytes: 55_000, records: 100), on: log(recordBytes: 1000))
    #expect(result.kept.count == 5 && result.batches == 5)
  }

  @Test func `Aborted records do not count, and take few reads`() {
    let result = run(ReadPlan(from: Offset(0), bytes: 1 << 20, records: 1), on: log(recordBytes: 1000, aborted: 40))
    #expect(result.kept.contains { !$0.isHidden } && result.reads <= 8)
  }
}
