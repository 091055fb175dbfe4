import ReplicatedState
import Testing

@testable import CommitLog
@testable import LogFormat

@Suite struct RetentionNoteTests {
  private static let note = RetentionNote(
    hold: RetentionHold(.outOfSpace, until: 1_800_000_000, term: 7, sequence: 2),
    erasedBefore: Timestamp(microseconds: 5))

  @Test func `A note is read back, and no flipped bit makes another of it`() {
    let bytes = Self.note.encoded
    #expect(
      String(decoding: bytes, as: UTF8.self).hasPrefix("hold out-of-space 1800000000 7 2\nerased-before 5\ncrc32c "))
    #expect(RetentionNote(decoding: bytes) == Self.note && RetentionNote(decoding: []) == nil)
    for bit in 0..<8 * bytes.count {
      var damaged = bytes
      damaged[bit / 8] ^= 1 << (bit % 8)
      #expect(RetentionNote(decoding: damaged) == nil)
    }
  }

  @Test func `The later leader's hold wins in any order, also if it has ended`() {
    let stale = RetentionNote(
      hold: RetentionHold(.requested, until: 1_900_000_000, term: 6, sequence: 9),
      erasedBefore: Timestamp(microseconds: 6))
    for notes in [[Self.note, stale, RetentionNote()], [RetentionNote(), stale, Self.note]] {
      let merged = notes.reduce(into: RetentionNote()) { $0.merge($1) }
      #expect(merged == RetentionNote(hold: Self.note.hold, erasedBefore: stale.erasedBefore))
    }
  }

  @Test(arguments: [RetentionNote.restored, nil])
  func `A restored or damaged note holds for a day from the start`(stored: RetentionNote?) throws {
    let now = Timestamp(milliseconds: 1_800_000_000_000)
    let note = RetentionNote(startingWith: stored, now: now)
    let hold = try #require(note.hold)
    #expect([86_399, 86_400].map { hold.isInForce(at: now.advanced(by: .seconds($0))) } == [true, false])
    #expect(RetentionNote(startingWith: note, now: now.advanced(by: .seconds(60))) == note)
  }
}
