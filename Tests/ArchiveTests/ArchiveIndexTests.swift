import LogFormat
import ReplicatedState
import Testing

@testable import Archive

@Suite struct ArchiveIndexTests {
  private typealias Object = (entries: Range<UInt64>, second: Int64)

  private func time(_ second: Int64) -> Timestamp { Timestamp(milliseconds: second * 1000) }

  private func piece(_ object: Object) -> String {
    "c/"
      + ArchiveIndex.Piece(
        entries: LogIndex(object.entries.lowerBound)..<LogIndex(object.entries.upperBound), until: time(object.second)
      ).name
  }

  private func base(_ object: Object) -> String {
    let entries = LogIndex(object.entries.lowerBound)..<LogIndex(object.entries.upperBound)
    return "c/" + ArchiveIndex.Base(entries: entries, generation: entries.lowerBound, time: time(object.second)).name
  }

  private func index(bases: [Object], pieces: [Object], more: [String] = []) -> ArchiveIndex {
    ArchiveIndex(
      cluster: "c",
      listing: Dictionary(uniqueKeysWithValues: (bases.map(base) + pieces.map(piece) + more).map { ($0, 1) }))
  }

  @Test func `Adding a piece does not copy the others`() {
    var index = self.index(bases: [], pieces: [])
    func storage() -> [UInt] {
      [
        index.pieces.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) },
        index.runs.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) },
      ]
    }
    var moves = 0
    for number in UInt64(1)...1000 {
      let before = storage()
      index.add(ArchiveIndex.Piece(entries: LogIndex(3 * number)..<LogIndex(3 * number + 1), until: time(1)))
      if storage() != before { moves += 1 }
    }
    #expect(index.runs.count == 1000 && moves < 50)
  }

  @Test func `Pieces of two leaders may overlap, and one without entries moves the time on`() {
    #expect(
      index(bases: [(1..<3, 5)], pieces: [(1..<5, 10), (3..<9, 20), (5..<7, 15), (9..<9, 30)]).periods == [
        time(5)...time(30)
      ])
  }

  @Test func `A moment can be restored while the clock is set back before it`() throws {
    let behind = index(bases: [(1..<3, 9000), (1..<9, 100)], pieces: [(1..<5, 9000), (4..<7, 9010), (6..<9, 100)])
    let backup = try behind.backup(at: time(9005))
    #expect(backup.end == LogIndex(7) && backup.base.time == time(9000) && backup.note != nil)
    // This clock has only leapt over the time, which is yet to come.
    let ahead = index(bases: [(1..<3, 100)], pieces: [(1..<5, 100), (4..<7, 9010), (6..<9, 120)])
    #expect(throws: ArchiveError.self) { try ahead.backup(at: time(130)) }
  }

  /// The corrected clock's base has the same entries, and so is listed first. Or the store was down, and it came late.
  @Test(arguments: [(1..<7, 120), (1..<12, 150)] as [(Range<UInt64>, Int64)])
  func `The base of a clock that was ahead restores the moments after the correction`(
    entries: Range<UInt64>, second: Int64
  ) throws {
    var index = index(
      bases: [(1..<3, 100), (1..<7, 9010), (entries, second)],
      pieces: [(1..<5, 100), (4..<7, 9010), (6..<9, 120), (8..<10, 130), (9..<11, 140), (10..<12, 150)])
    var history = ClockHistory()
    history.resume(at: time(100), hold: nil)
    history.step(to: time(9000), hold: nil)
    history.run(until: time(9010))
    history.step(to: time(120), hold: nil)
    let ages = Ages(history, now: time(150), quorum: QuorumTime(ofOnlyVoter: time(150)))
    index.remove(Set(index.garbage(before: time(125), oldestFiles: [], ages: ages)))
    try #require(index.bases.first?.time == time(9010))

    let backup = try index.backup(at: time(135))
    #expect(backup.base.time == time(9010) && backup.end == LogIndex(11))
    #expect(index.periods == [time(120)...time(150)])
    // The base may have entries from after this time.
    #expect(throws: ArchiveError.self) { try index.backup(at: time(115)) }
  }

  @Test(
    arguments: [
      // No step is a minute long, but together they are.
      (pieces: [200, 160, 120, 125, 130], period: 120...130, wanted: 123, end: 9),
      // A large step ends after the time, and a small one before it.
      (pieces: [200, 9000, 230, 190, 195], period: 190...195, wanted: 190, end: 9),
    ] as [(pieces: [Int64], period: ClosedRange<Int64>, wanted: Int64, end: UInt64)])
  func `A listed moment is restored after a clock was set back in several steps`(
    pieces: [Int64], period: ClosedRange<Int64>, wanted: Int64, end: UInt64
  ) throws {
    let index = index(
      bases: [(1..<3, 200)],
      pieces: zip(UInt64(0)..., pieces).map { slot, second in (max(1, 2 * slot)..<2 * slot + 3, second) })
    #expect(index.periods == [time(period.lowerBound)...time(period.upperBound)])
    #expect(try index.backup(at: time(wanted)).end == LogIndex(end))
    #expect(throws: ArchiveError.self) { try index.backup(at: time(period.lowerBound - 1)) }
  }

  @Test func `A time that both passages show exactly means the later one`() throws {
    let index = index(bases: [(1..<4, 400)], pieces: [(1..<3, 200), (2..<4, 400), (3..<5, 200)])
    #expect(try index.backup(at: time(200)).end == LogIndex(5))
  }

  @Test func `The period of a base whose clock was ahead depends only on the pieces that it reaches`() {
    let beyondGap = index(bases: [(1..<3, 9000)], pieces: [(1..<3, 9000), (2..<5, 200), (7..<9, 100)])
    #expect(beyondGap.periods == [time(200)...time(200)])
    let idle = index(bases: [(1..<5, 9000)], pieces: [(1..<4, 9000), (3..<5, 100)])
    #expect(idle.periods == [time(100)...time(100)])
  }

  @Test func `A piece of a clock that was behind is read if no other has its first entries`() throws {
    let index = index(bases: [(3..<4, 1000)], pieces: [(3..<7, 900), (4..<6, 1100), (4..<7, 9000)])
    let backup = try index.backup(at: time(1050))
    #expect(backup.end == LogIndex(6))
    let route = PieceChain(backup, to: time(1050)).route(through: backup.pieces)
    #expect(route.map(\.entries) == [LogIndex(3)..<LogIndex(7)])
  }

  /// An idle cluster's pieces are far apart, so the clock seems to leap over 5000 at the end of each of these archives.
  @Test(
    arguments: [
      // The archive begins with a clock that was ahead, or with one that was right until then.
      (bases: [9000, 4000], pieces: [9000, 4000, 100, 5100], end: 9),
      (bases: [6000, 4000], pieces: [6000, 4000, 4100, 9000], end: 9),
      (bases: [4000], pieces: [9000, 4000, 100, 5100], end: 9),
      // The clock that was ahead has passed the time, and its base has expired.
      (bases: [nil, nil, 4000], pieces: [4900, 5100, 4000, 9000], end: 9),
      // The clock was behind.
      (bases: [4000, 100], pieces: [5100, 100, 200, 5300], end: 3),
      (bases: [4000, nil, 100], pieces: [4900, 5100, 100, 5300], end: 5),
    ] as [(bases: [Int64?], pieces: [Int64], end: UInt64)])
  func `An earlier passage of a time counts only if it has a base, and a leap leads past it`(
    bases: [Int64?], pieces: [Int64], end: UInt64
  ) throws {
    let index = index(
      bases: zip(UInt64(0)..., bases).compactMap { slot, second in second.map { (1..<2 * slot + 3, $0) } },
      pieces: zip(UInt64(0)..., pieces).map { slot, second in (max(1, 2 * slot)..<2 * slot + 3, second) })
    #expect(try index.backup(at: time(5000)).end == LogIndex(end))
  }

  @Test func `A refusal after a clock was set back does not advise the refused time`() throws {
    let index = index(bases: [(1..<9, 10)], pieces: [(1..<5, 9000), (4..<7, 5), (6..<8, 11), (7..<9, 9001)])
    try #require(index.periods.contains { $0.contains(time(10)) })
    let error = #expect(throws: ArchiveError.self) { try index.backup(at: time(10)) }
    #expect(error?.description.contains("has no backup of that moment: a leader's clock was set back") == true)
  }

  @Test func `A gap is never passed over in silence`() throws {
    let index = index(bases: [(1..<3, 5)], pieces: [(1..<5, 10), (7..<9, 30)])
    #expect(index.gap(from: LogIndex(1)) == LogIndex(5)..<LogIndex(7))
    #expect(try index.backup(at: time(10)).pieces.count == 1)
    for wanted in [nil, time(4), time(11)] {
      let error = #expect(throws: ArchiveError.self) { try index.backup(at: wanted) }
      #expect(error?.description.hasSuffix("choose a time from 1970-01-01T00:00:05Z to 1970-01-01T00:00:10Z") == true)
    }
  }

  @Test func `A base goes first, and what only it needed goes later`() {
    let (pieces, others): ([Object], _) = (
      [(1..<5, 10), (5..<9, 20), (9..<12, 30)], ["c/files/4-0-a.merged", "c/files/10-0-a.merged", "c/files/notes"]
    )
    let both = index(bases: [(1..<3, 5), (7..<9, 20)], pieces: pieces, more: others)
    #expect(both.garbage(before: time(19), oldestFiles: []).isEmpty)
    #expect(both.garbage(before: time(25), oldestFiles: []) == [base((1..<3, 5))])
    let later = index(bases: [(7..<9, 20)], pieces: pieces, more: others)
    #expect(later.garbage(before: time(9999), oldestFiles: []) == [piece(pieces[0]), others[0]])
  }

  @Test func `A base whose entries are missing replaces none`() {
    #expect(
      index(bases: [(1..<3, 5), (7..<9, 20)], pieces: [(1..<5, 10)]).garbage(before: time(99), oldestFiles: []).isEmpty)
  }
}
