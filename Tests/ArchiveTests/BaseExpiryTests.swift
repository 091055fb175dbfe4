import LogFormat
import ReplicatedState
import Testing

@testable import Archive

/// Tests which bases expire when their times do not ascend. The archive keeps 30 days.
@Suite struct BaseExpiryTests {
  private static let retentionDays: Int64 = 30

  private static func day(_ number: Int64) -> Timestamp { Timestamp(milliseconds: (1000 + number) * 86_400_000) }

  /// Returns the days of the bases that a collection leaves, and checks that the alert agrees with it.
  ///
  /// - Parameters:
  ///   - bases: Each is written on the first of `days` that matches it and follows the base before it.
  ///   - days: The days that the clocks show, with a piece for each. The last is today.
  private func kept(of bases: [Int64], days: [Int64], by history: ClockHistory) throws -> [Int64] {
    var index = ArchiveIndex(cluster: "c", listing: [:])
    var pending = bases[...]
    for (end, number) in zip(UInt64(2)..., days) {
      let entries = LogIndex(end - 1)..<LogIndex(end)
      index.add(ArchiveIndex.Piece(entries: entries, until: Self.day(number)))
      guard pending.first == number else { continue }
      index.add(ArchiveIndex.Base(entries: entries, generation: LogIndex(0), time: Self.day(pending.removeFirst())))
    }
    try #require(pending.isEmpty)
    let today = try #require(days.last)
    let ages = Ages(history, now: Self.day(today), quorum: QuorumTime(ofOnlyVoter: Self.day(today)))
    let horizon = Self.day(today - Self.retentionDays)
    let isOverdue = index.hasExpiredObjects(before: horizon, ages: ages)
    index.remove(Set(index.garbage(before: horizon, oldestFiles: [], ages: ages)))
    #expect(isOverdue == (index.bases.count < bases.count))
    #expect(index.restorableUntil == Self.day(today))
    return bases.filter { number in index.bases.contains { $0.time == Self.day(number) } }
  }

  /// On day 1, the clocks show day 25 for a moment. The proof is late by the time between two pieces.
  @Test(
    arguments: [
      (bases: [0, 25, 2, 5, 20], today: 32, kept: [0, 25, 2, 5, 20]),
      (bases: [0, 25, 2, 5, 20], today: 33, kept: [2, 5, 20]),
      (bases: [0, 25, 2, 5, 20], today: 38, kept: [5, 20]),
    ] as [(bases: [Int64], today: Int64, kept: [Int64])])
  func `A base whose time the clocks have shown again expires with the next one`(
    bases: [Int64], today: Int64, kept expected: [Int64]
  ) throws {
    var history = ClockHistory()
    history.resume(at: Self.day(0), hold: nil)
    history.run(until: Self.day(1))
    history.step(to: Self.day(25), hold: nil)
    history.step(to: Self.day(1), hold: nil)
    #expect(try kept(of: bases, days: [0, 1, 25] + (1...today), by: history) == expected)
  }

  @Test func `The first base expires with a later one too, and the alert does not wait for it`() throws {
    var history = ClockHistory()
    history.resume(at: Self.day(25), hold: nil)
    history.step(to: Self.day(1), hold: nil)
    #expect(try kept(of: [25, 2, 5, 20], days: [25] + (1...38), by: history) == [5, 20])
  }

  /// On day 9, the clocks show day -100 for a day. The history lacks that, as it does before cluster version 4 or on a
  /// full disk. It may also tell of clocks that were ahead long before.
  @Test(
    arguments: [
      (today: 11, kept: [0, 5, -100, -99, 10]), (today: 34, kept: [0, 5, -100, -99, 10]), (today: 35, kept: [-99, 10]),
      (today: 40, kept: [10]),
    ] as [(today: Int64, kept: [Int64])], [false, true])
  func `The base of a clock that was behind makes no earlier one expire`(
    row: (today: Int64, kept: [Int64]), wasAhead: Bool
  ) throws {
    var history = ClockHistory()
    history.resume(at: Self.day(wasAhead ? 365 : -200), hold: nil)
    if wasAhead { history.step(to: Self.day(-200), hold: nil) }
    let days = Array(0...9) + [-100, -99] + Array(10...row.today)
    #expect(try kept(of: [0, 5, -100, -99, 10], days: days, by: history) == row.kept)
  }

  @Test func `A correction counts before any piece shows it`() throws {
    var index = ArchiveIndex(cluster: "c", listing: [:])
    for (end, number) in [(2, 5), (3, -100)] as [(UInt64, Int64)] {
      let entries = LogIndex(1)..<LogIndex(end)
      index.add(ArchiveIndex.Piece(entries: entries, until: Self.day(number)))
      index.add(ArchiveIndex.Base(entries: entries, generation: LogIndex(0), time: Self.day(number)))
    }
    try #require(index.bases.allSatisfy { index.reach(of: $0) != nil })
    let horizon = Self.day(10 - Self.retentionDays)
    #expect(index.garbage(before: horizon, oldestFiles: [], ages: Ages(at: Self.day(10))).isEmpty)
  }

  @Test func `A correction counts in full if it takes two steps, or if a longer jump follows`() throws {
    var history = ClockHistory()
    history.resume(at: Self.day(-200), hold: nil)
    #expect(try kept(of: [0, 5, -100], days: Array(0...9) + [-100, -50, 10, 11], by: history) == [0, 5, -100])
    history.run(until: Self.day(11))
    history.step(to: Self.day(365), hold: nil)
    #expect(try kept(of: [0, 5, -100], days: Array(0...9) + [-100, 10, 11, 365], by: history) == [0, 5, -100])
  }

  /// The hours of the pieces after a base of hour 0. The last is now.
  @Test(
    arguments: [
      (hours: [1, 2, 3], date: 1), (hours: [1, 6, 7, 9], date: 5), (hours: [1, 51, 52, 112, 113], date: 111),
      (hours: [-40, -39], date: 1),
    ] as [(hours: [Int64], date: Int64)])
  func `All long leaps and the longest short one may be corrections`(hours: [Int64], date: Int64) throws {
    func hour(_ number: Int64) -> Timestamp { Self.day(0).advanced(by: .seconds(number * 3600)) }
    var leaps = ClockLeaps(until: hour(try #require(hours.last)))
    for number in hours.dropLast().reversed() { leaps.goBack(to: hour(number)) }
    #expect(leaps.latestDate(of: hour(0)) == hour(date))
  }
}
