import LogFormat

/// Turns the pieces of a backup into the entries of one history, up to a time. A value without I/O.
struct PieceChain {
  /// The first entry that no piece has given yet.
  private(set) var next: LogIndex
  /// How often a piece did not repeat the entry before its new ones.
  private(set) var unchained = 0
  private let end: LogIndex
  private let until: Timestamp
  /// Entries before this are restored whatever their append times say.
  private let certainEnd: LogIndex
  private var last: (entry: RecordBatch, key: String)?
  /// They are from after the time, unless one follows that is not: a leader's clock may have been ahead.
  private var waiting: [RecordBatch] = []

  /// - Parameter time: nil: all entries.
  init(_ backup: ArchiveIndex.Backup, to time: Timestamp?) {
    (next, end, until) = (backup.base.entries.lowerBound, backup.end, backup.until)
    // A piece that goes beyond the end may have its time from a clock that was set back later.
    let earlier = backup.pieces.filter { piece in
      time.map { piece.entries.upperBound <= backup.end && piece.until.believable < $0 } ?? true
    }
    certainEnd = earlier.map(\.entries.upperBound).reduce(backup.base.entries.upperBound, max)
  }

  var isComplete: Bool { next >= end }

  /// As few pieces as lead from `next` towards the end, preferring those that are chained. It stops at a gap.
  ///
  /// - Parameter pieces: sorted by their first entries.
  func route(through pieces: [ArchiveIndex.Piece]) -> [ArchiveIndex.Piece] {
    var (route, position, rest) = ([ArchiveIndex.Piece](), next, pieces[...])
    while position < end {
      let chained = rest.prefix { $0.entries.lowerBound < position }
      rest = rest.dropFirst(chained.count)
      func furthest(_ some: ArraySlice<ArchiveIndex.Piece>) -> ArchiveIndex.Piece? {
        some.filter { $0.entries.upperBound > position }.max { $0.entries.upperBound < $1.entries.upperBound }
      }
      guard let piece = furthest(chained) ?? furthest(rest.prefix { $0.entries.lowerBound == position }) else { break }
      route.append(piece)
      position = piece.entries.upperBound
    }
    return route
  }

  /// - Parameter entries: of the next piece of the route.
  /// - Returns: those that are to be appended now.
  mutating func accept(_ entries: [RecordBatch], of key: String) throws(ArchiveError) -> [RecordBatch] {
    if let last {
      let repeated = entries.first { $0.index == last.entry.index }
      guard repeated ?? last.entry == last.entry else {
        throw ArchiveError(
          "the archive mixes two histories: \(last.key) and \(key) differ at entry \(last.entry.index); choose a time up to "
            + last.entry.appendTime.rfc3339)
      }
      if repeated == nil { unchained += 1 }
    }
    let new = entries.filter { $0.index >= next && $0.index < end }
    if let entry = new.last { (next, last) = (entry.index.advanced(by: 1), (entry, key)) }
    waiting += new
    let count = (waiting.lastIndex { $0.index < certainEnd || $0.appendTime <= until } ?? -1) + 1
    defer { waiting.removeFirst(count) }
    return Array(waiting.prefix(count))
  }
}
