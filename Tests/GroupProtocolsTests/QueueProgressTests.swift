import Basics
import LogFormat
import ReplicatedState
import Testing

struct QueueProgressTests {
  @Test(arguments: 0..<4 as Range<UInt64>)
  func rangesAgreeWithAnArrayOfRecords(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var progress = QueueProgress(start: Offset(0))
    // The deliveries of each record; nil once it is finished.
    var model = [UInt16?](repeating: 0, count: 3000)
    for _ in 0..<20 {
      for _ in 0..<300 {
        let (start, count) = (random.below(model.count - 4), 1 + random.below(4))
        let deliveries: UInt16? = random.below(2) == 0 ? nil : UInt16(random.below(3))
        let outcome: QueueStep.Outcome = deliveries.map { .unfinished(.init(deliveries: $0)) } ?? .finished(.accepted)
        progress.apply(QueueStep(Offset(UInt64(start))..<Offset(UInt64(start + count)), outcome), at: .distantPast)
        for index in start..<start + count where model[index] != nil { model[index] = deliveries }
      }
      var found = [UInt16?](repeating: nil, count: Int(progress.next.rawValue))
      for range in progress.unfinished {
        for index in range.offsets.lowerBound.rawValue..<range.offsets.upperBound.rawValue {
          found[Int(index)] = range.state.deliveries
        }
      }
      let runs = found.indices.count { found[$0] != nil && ($0 == 0 || found[$0 - 1] != found[$0]) }
      let finished = model.count { $0 == nil }
      #expect(model.starts(with: found))
      #expect(progress.unfinished.rangeCount == runs)
      #expect(progress.totals.accepted == UInt64(finished))

      let chosen = found.indices.filter { _ in random.below(10) == 0 }
      let requeued = chosen.map { Offset(UInt64($0)) }.filter(progress.isFinished)
      #expect(requeued.map { Int($0.rawValue) } == chosen.filter { found[$0] == nil })
      var expected = progress.unfinished
      for offset in requeued { expected.insert(UnfinishedRange(Range(only: offset))) }
      var marked = progress
      marked.mark(OffsetSet(chosen.map { Range(only: Offset(UInt64($0))) }), as: .requeued)
      #expect(marked.unfinished == expected)
    }
  }
}
