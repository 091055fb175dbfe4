import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

@Suite struct RunMemoryTests {
  private func row(_ partition: UInt32, _ offsets: Range<UInt64>, times: ClosedRange<Int64> = 5...9) -> StoredRun {
    let run = Run(
      partition: PartitionNumber(partition), offsets: Offset(offsets.lowerBound)..<Offset(offsets.upperBound),
      times: Timestamp(microseconds: times.lowerBound)...Timestamp(microseconds: times.upperBound),
      bytes: UInt64(partition), cleanedThrough: Offset(offsets.lowerBound))
    return StoredRun(run: run, position: offsets.upperBound, blockCount: partition, tableChecksum: ~partition)
  }

  @Test func `A packed directory returns its rows, however far apart their numbers are`() {
    var compacted = row(2, 300..<70_000)
    compacted.run.cleanedThrough = Offset(.max)
    compacted.run.firstTombstone = Offset(0)
    let rows = [
      row(1, 0..<1), row(1, 1..<257), compacted, row(.max, (.max - 1)..<UInt64.max, times: Int64.min...Int64.max),
    ]
    for count in 0...rows.count {
      #expect(Array(RunDirectory(Array(rows.prefix(count)))) == Array(rows.prefix(count)))
    }
  }

  @Test func `The runs of a partition are found in the order of their offsets, whichever file has them`() {
    let locations = RunLocations([[row(1, 5..<9), row(2, 0..<4)], [], [row(1, 0..<5), row(1, 9..<10)]])
    #expect(locations[PartitionNumber(1)].map { [$0.file, $0.row] } == [[2, 0], [0, 0], [2, 1]])
    #expect(locations[PartitionNumber(3)].isEmpty)
  }

  @Test func `When memory is tight, merges sort segments and join old runs, and then stop`() throws {
    let topics = UInt32(1)...20
    let rounds = UInt64(0)..<24
    let tiered = try TieredLog(topics.map { _ in TopicSettings() })
    tiered.storesFiles = false
    tiered.limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 16 << 10)
    for _ in rounds {
      for topic in topics { try tiered.write(to: topic) }
      try tiered.seal()
    }
    #expect(tiered.manifest.files.isEmpty)
    tiered.limits.segmentBytes = 4 << 10
    tiered.limits.savesMemory = true
    try tiered.settle()
    func runCount() throws -> Int { try tiered.surveyed().files.reduce(0) { $0 + $1.directory.count } }
    let young = try runCount()
    #expect(try tiered.surveyed().segments.count < rounds.count / 2)

    tiered.limits.segmentBytes = 64 << 10
    tiered.now = tiered.now.advanced(by: .seconds(10_000))
    tiered.limits.savesMemory = false
    try tiered.settle()
    #expect(try runCount() == young)
    tiered.limits.savesMemory = true
    try tiered.settle()
    #expect(try runCount() < young / 2)
    for topic in topics { #expect(try tiered.offsets(in: topic) == Array(rounds)) }
  }
}
