import CommitLog
import LogFormat
import ReplicatedState

/// Which objects can be deleted, and which are worth joining.
extension ArchiveIndex {
  /// The keys of what no restore to `horizon` or later needs.
  ///
  /// Bases go first, and what they name only once a later listing lacks them, so a restore that has begun gets that long to finish.
  ///
  /// - Parameter oldestFiles: those of the first base. A file made before it that it lacks was replaced, and no later base can name it.
  func garbage(before horizon: Timestamp, oldestFiles: [MergedFile], ages: Ages = .faceValue) -> [String] {
    guard let oldest = bases.first, let start = bases.map(\.entries.lowerBound).min(), restorableUntil != nil
    else { return [] }
    let expired = expiredBases(before: horizon, ages: ages)
    // A base before the first one may just not be listed yet, unless it would be too old anyway.
    let hasExpired = !expired.isEmpty
    // A piece that is about to be trimmed stands in for no other.
    var whole = self
    whole.remove(Set(overhanging(before: horizon, ages: ages).map { key($0.piece.name) }))
    let superseded = whole.superseded
    var names = replaced(among: expired).map(\.name)
    names += pieces.filter { superseded.contains($0) || (hasExpired && $0.entries.upperBound < start) }.map(\.name)
    guard hasExpired else { return names.map(key) }
    let needed = Set(oldestFiles.map(\.name))
    names += files.keys.filter { name in
      !needed.contains(name) && MergedFile.point(inName: name).map { $0 <= oldest.generation } == true
    }.sorted().map { "files/\($0)" }
    return names.map(key)
  }

  /// Pieces that a restore needs and that begin with expired entries, each with the piece that replaces it. Nothing else would ever
  /// delete those entries while the first base stays, as it does on an idle cluster.
  func overhanging(before horizon: Timestamp, ages: Ages) -> [(piece: Piece, trimmed: Piece)] {
    guard let start = expiredEnd(given: expiredBases(before: horizon, ages: ages)) else { return [] }
    return pieces.prefix { $0.entries.lowerBound < start }.filter { $0.entries.upperBound >= start }.map {
      ($0, Piece(entries: start..<$0.entries.upperBound, until: $0.until))
    }
  }

  /// Whether a base or entries are left that no restore to `horizon` or later needs.
  func hasExpiredObjects(before horizon: Timestamp, ages: Ages) -> Bool {
    let expired = expiredBases(before: horizon, ages: ages)
    guard let start = expiredEnd(given: expired) else { return false }
    return pieces.first.map { $0.entries.lowerBound < start } == true || !replaced(among: expired).isEmpty
  }

  /// Returns the leading bases that are known to be from `horizon` or before.
  ///
  /// A base is at least as old as any later one, even if it looks young because the clocks have shown its time again. But
  /// the later one may come from a clock that was behind without a trace in the history, so the pieces must confirm its age.
  private func expiredBases(before horizon: Timestamp, ages: Ages) -> ArraySlice<Base> {
    func isOld(_ base: Base) -> Bool { ages.date(of: base.time) <= horizon }
    let leading = bases.prefix(while: isOld)
    var leaps = ClockLeaps(until: ages.now)
    var next = pieces.endIndex
    for position in bases.indices.dropFirst(leading.count).reversed() where isOld(bases[position]) {
      while next > 0, pieces[next - 1].entries.upperBound > bases[position].entries.upperBound {
        next -= 1
        leaps.goBack(to: pieces[next].until)
      }
      if leaps.latestDate(of: bases[position].time) <= horizon { return bases[...position] }
    }
    return leading
  }

  /// Returns the bases before the last expired one from which a restore can begin.
  private func replaced(among expired: ArraySlice<Base>) -> ArraySlice<Base> {
    expired[..<(expired.lastIndex { reach(of: $0) != nil } ?? 0)]
  }

  /// No base needs the entries before this. nil: an earlier base may just not be listed yet.
  private func expiredEnd(given expired: ArraySlice<Base>) -> LogIndex? {
    guard !expired.isEmpty, restorableUntil != nil else { return nil }
    return bases.map(\.entries.lowerBound).min()
  }

  /// Pieces that lie within another one whose time is no earlier. No two supersede each other, so two nodes can delete at once.
  var superseded: Set<Piece> {
    let sorted = pieces.sorted {
      ($0.entries.lowerBound, $1.entries.upperBound, $1.until) < (
        $1.entries.lowerBound, $0.entries.upperBound, $0.until
      )
    }
    var found = Set<Piece>()
    var widest: Piece?
    for piece in sorted {
      if let widest, widest.entries.upperBound >= piece.entries.upperBound, widest.until >= piece.until {
        found.insert(piece)
      } else if piece.entries.upperBound >= widest?.entries.upperBound ?? LogIndex(0) {
        widest = piece
      }
    }
    return found
  }

  /// Groups of small pieces that should become one each.
  ///
  /// A group stays within one span of time that is over. So an entry is written again once, and outlives its retention by one
  /// span at most.
  ///
  /// - Parameter maximumBytes: of a group.
  func joins(span: Duration, maximumBytes: UInt64, now: Timestamp) -> [[Piece]] {
    // Larger ones cost more to store than to request.
    let smallBytes = maximumBytes / 8
    let (superseded, microseconds) = (superseded, max(1, Int64(span / .microseconds(1))))
    func slot(_ time: Timestamp) -> Int64 { time.microseconds / microseconds }
    var groups: [[Piece]] = []
    var (bytes, end): (UInt64, LogIndex) = (0, LogIndex(0))
    for piece in pieces where !piece.entries.isEmpty && piece.bytes < smallBytes && !superseded.contains(piece) {
      guard slot(piece.until) < slot(now) else { continue }
      if let first = groups.last?.first, slot(first.until) == slot(piece.until), piece.entries.lowerBound <= end,
        bytes + piece.bytes <= maximumBytes
      {
        groups[groups.count - 1].append(piece)
        (bytes, end) = (bytes + piece.bytes, max(end, piece.entries.upperBound))
      } else {
        groups.append([piece])
        (bytes, end) = (piece.bytes, piece.entries.upperBound)
      }
    }
    return groups.filter { $0.count > 1 }
  }
}

extension ArchiveIndex.Piece {
  /// The piece that supersedes a group from ``ArchiveIndex/joins(span:maximumBytes:now:)``.
  init(joining group: [Self]) {
    self = group[0]
    for piece in group {
      entries = entries.lowerBound..<max(entries.upperBound, piece.entries.upperBound)
      until = max(until, piece.until)
    }
  }
}
