import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import Archive

/// Tests that data dropped from the log expires from the archive, which keeps seven days.
@Suite struct ExpiryTests {
  private static let hour = Duration.seconds(3600)

  /// A record is dropped on day 1, and a new base follows on day 2. The deadline is 14 days. In the last rows, an outage
  /// of the store has ended the first base's entries on day -3, or right after that base on day -6.
  @Test(arguments: [
    (isNewLeader: false, reach: 9, day: 14), (isNewLeader: true, reach: 9, day: 11),
    (isNewLeader: true, reach: -3, day: 6), (isNewLeader: true, reach: nil, day: 3),
  ])
  func `An outdated base is overdue by the calendar, and sooner if its leader is gone`(
    row: (isNewLeader: Bool, reach: Int64?, day: Int64)
  ) {
    func day(_ number: Int64) -> Timestamp { Timestamp(milliseconds: (100 + number) * 86_400_000) }
    let schedule = ErasureSchedule(within: nil, archiveRetention: Self.hour * 24 * 7)
    let bases = [-6, 2].map {
      ArchiveIndex.Base(entries: LogIndex(1)..<LogIndex(2), generation: LogIndex(0), time: day($0))
    }
    var erasure = BaseErasure()
    for (isCurrent, erased) in [(true, -6), (true, 0), (false, 2)] as [(Bool, Int64)] where !row.isNewLeader {
      erasure.note(newest: bases[0], isCurrent: isCurrent, erasedBefore: day(erased))
    }
    erasure.note(newest: bases[1], isCurrent: true, erasedBefore: day(2))
    func isOverdue(on number: Int64, with bases: [ArchiveIndex.Base]) -> Bool {
      var history = ClockHistory()
      history.resume(at: day(-50), hold: nil)
      history.run(until: day(2))
      history.step(to: day(number), hold: nil)
      let ages = Ages(history, now: day(number), quorum: QuorumTime(ofOnlyVoter: day(number)))
      return erasure.isOverdue(bases, reach: { _ in row.reach.map(day) }, by: schedule, ages: ages)
    }
    #expect(!isOverdue(on: row.day, with: bases) && isOverdue(on: row.day + 1, with: bases))
    erasure.keep(only: [bases[1]])
    #expect(!isOverdue(on: 100, with: [bases[1]]))
  }

  /// - Parameter isInOnePiece: otherwise each entry has its own, and only its repetition is in a piece that a restore needs.
  @Test(arguments: [true, false])
  func `Dropped entries leave an idle archive within the deadline, even from pieces that stay`(
    isInOnePiece: Bool
  )
    async throws
  {
    let node = try ArchivedLog()
    node.limits.erasure = ErasureSchedule(within: Self.hour * 24 * 8, archiveRetention: Self.hour * 24 * 7)
    try await node.upload(["first"])
    for value in values("secret" + String(repeating: "x", count: 1000), 7) + ["kept"] {
      if isInOnePiece { try node.write([value]) } else { try await node.upload([value]) }
    }
    try await node.upload()
    try node.log.removeSegments(before: Offset(7))
    let gone = Set(node.history.prefix { $0.index < node.log.start.nextIndex }.dropFirst().map(\.buffer))
    try #require(!gone.isEmpty)
    func isErased() -> Bool {
      !node.store.objects.values.contains { object in
        gone.contains { object.readableBytesView.firstRange(of: $0.readableBytesView) != nil }
      }
    }
    func pass(hours: Int, collecting: Bool) async throws {
      for _ in 0..<hours {
        node.wait(Self.hour)
        try await node.upload()
        if collecting { try await node.archiver().collect(by: Ages(at: node.now)) }
      }
    }
    try await pass(hours: 4, collecting: true)
    node.wait(Self.hour * (7 * 24 - 6))
    try await pass(hours: 1, collecting: true)
    let archiver = try await node.archiver()
    #expect(!isErased() && !archiver.isCollectionOverdue(by: Ages(at: node.now)))
    try await pass(hours: 8, collecting: false)
    #expect(archiver.isCollectionOverdue(by: Ages(at: node.now)))
    try await pass(hours: 2, collecting: true)
    #expect(isErased() && !archiver.isCollectionOverdue(by: Ages(at: node.now)))

    node.restart()
    try await node.upload(["new"])
    #expect(node.findings.isEmpty)
    let (index, start) = (ArchiveIndex(cluster: "c", listing: try await node.store.list("")), node.log.start.nextIndex)
    let kept = node.history.filter { $0.index >= start }
    for time in [nil, node.now.advanced(by: Self.hour * -168)] as [Timestamp?] {
      let expected = time == nil ? kept : Array(kept.dropLast())
      let restored = try ArchivedLog()
      let outcome = try await Restore(index, in: node.store, to: time).run(into: restored.log)
      #expect(try restored.log.read(from: start, maximumBytes: 1 << 20) == expected && outcome.unchained == 0)
    }
  }
}
