import LogFormat

/// The place in a log up to which a restore to a time reads. A value without I/O.
///
/// A clock that was set back passes some times twice. The later passage counts, since clocks are set to correct them, unless the
/// clock then only leapt over the time, or has not reached it again. Even then it counts if no base is left for the earlier one.
struct TimeCut {
  private typealias Piece = ArchiveIndex.Piece

  /// Whatever was acknowledged before the time comes before this entry.
  let end: LogIndex
  /// The entries before this one were appended before the time, whatever their clock said. nil if no piece shows that.
  private let certainEnd: LogIndex?
  /// nil unless a clock was set back by more than skew explains.
  let note: String?
  /// Whether the cut lies before the clock was set back, so that the newest piece may have an earlier time.
  private(set) var precedesSetBack = false

  /// nil if no piece reaches the time.
  init?(at time: Timestamp, in pieces: [ArchiveIndex.Piece], bases: [ArchiveIndex.Base]) {
    let all = pieces.sorted { $0.precedes($1) }
    guard let first = all.firstIndex(where: { $0.until >= time }) else { return nil }
    var chosen = first
    var note: String?
    for position in all.indices.dropFirst(first + 1) where position > chosen {
      let step = -Self.advance(to: position, in: all)
      // The piece's entries may be older than its time by the period of uploads, or of joins.
      guard step > 0, all[position].until < max(time, all[chosen].until) else { continue }
      let again = all[position...].firstIndex { $0.until >= time } ?? all.count - 1
      let isLarge = all[position].until.believable < all[position - 1].until
      // The correction of a clock that was behind leads past the times that it had shown before.
      let leaps = Self.advance(to: again, in: all) >= step && all[again].until >= all[chosen].until
      let wasBehind =
        isLarge && (all[again].until < time || leaps) && Self.advance(to: chosen, in: all) < step
        && bases.contains { Self.canBegin(with: $0, to: time, in: all[...chosen]) }
      precedesSetBack = wasBehind
      if !wasBehind { chosen = again }
      guard isLarge else { continue }
      note =
        "a leader's clock was set back from \(all[position - 1].until.rfc3339) to \(all[position].until.rfc3339); "
        + "\(time.rfc3339) is taken as the clock had it \(wasBehind ? "before" : "after") that"
    }
    end = all[chosen].entries.upperBound
    certainEnd = Self.certainEnd(at: time, in: all[...chosen])
    self.note = note
  }

  /// Whether a base has nothing from after the time. Its own time does not tell if its clock was later set back.
  func follows(_ base: ArchiveIndex.Base) -> Bool {
    certainEnd.map { base.entries.upperBound <= $0 } == true
  }

  private static func certainEnd(at time: Timestamp, in pieces: ArraySlice<Piece>) -> LogIndex? {
    pieces.last { $0.until <= time }?.entries.upperBound
  }

  /// Whether a restore that ends with the last of these pieces can begin with the base.
  private static func canBegin(with base: ArchiveIndex.Base, to time: Timestamp, in pieces: ArraySlice<Piece>) -> Bool {
    let end = base.time <= time ? pieces.last?.entries.upperBound : certainEnd(at: time, in: pieces)
    return end.map { base.entries.upperBound <= $0 } == true
  }

  /// The microseconds by which a piece is later than the one before it.
  private static func advance(to position: Int, in all: [Piece]) -> Int64 {
    position == 0 ? 0 : all[position].until.microseconds - all[position - 1].until.microseconds
  }
}
