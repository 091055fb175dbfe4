package import LogFormat
import ReplicatedState

/// The contents of one archive folder, as derived from the names of its objects. A value without I/O.
///
/// A name never gets another content, and each object holds only what is committed. So two nodes that both take themselves for the leader, or a
/// listing that is late, lead to entries being stored twice and to nothing worse.
package struct ArchiveIndex: Sendable {
  /// Consecutive entries. One without any says that nothing was written until its time.
  ///
  /// A piece begins with the last entry of the piece before it. An entry has its term, its append time and a checksum, so only one
  /// history has it: this chains the pieces, in a format that every version reads.
  package struct Piece: Hashable, Sendable {
    package var entries: Range<LogIndex>
    /// Whatever was acknowledged before this time comes before the piece's end.
    var until: Timestamp
    package var bytes: UInt64 = 0

    /// In the order of the log, whatever the clocks said.
    func precedes(_ other: Piece) -> Bool { (entries.upperBound, until) < (other.entries.upperBound, other.until) }

    var name: String { ArchiveIndex.name("entries", entries.lowerBound, entries.upperBound, at: until) }
  }

  /// Where a restore begins: the state at the start of `entries`, and the merged files as they were at their end.
  package struct Base: Hashable, Sendable {
    package var entries: Range<LogIndex>
    /// The generation of the manifest.
    var generation: LogIndex
    package var time: Timestamp
    var bytes: UInt64 = 0

    var name: String { ArchiveIndex.name("bases", entries.lowerBound, entries.upperBound, generation, at: time) }
  }

  /// A base, and the pieces that follow it without a gap.
  package struct Backup: Sendable {
    package var base: Base
    package var pieces: [Piece]
    package var until: Timestamp
    /// No entry from here on is needed.
    package var end: LogIndex
    /// Says that the wanted time has two places in the log, and which one was taken.
    var note: String?
  }

  /// Pieces without a gap between them.
  struct Run: Sendable {
    var entries: Range<LogIndex>
    /// The one with the latest time.
    var latest: Piece
    /// The one that ends the run.
    var last: Piece

    /// Whether a clock was set back, and has not reached its earlier time again.
    var isSetBack: Bool { last.until.believable < latest.until }
    /// The moment that the run reaches.
    var until: Timestamp { isSetBack ? last.until : latest.until }
  }

  /// The name of the folder: see ``ArchiveFolder``.
  package let cluster: String
  /// Sorted by their first entries.
  private(set) var pieces: [Piece] = []
  /// Sorted. They keep the cost of an upload independent of the number of pieces.
  private(set) var runs: [Run] = []
  private var pieceBytes: UInt64 = 0
  /// Sorted by their ends.
  package private(set) var bases: [Base] = []
  /// The sizes of merged files, by name.
  private(set) var files: [String: UInt64] = [:]
  private var fileBytes: UInt64 = 0

  /// Objects with names of any other form are somebody else's.
  package init(cluster: String, listing: [String: UInt64]) {
    self.cluster = cluster
    // There may be a million files, and their order does not matter.
    let ofFiles = Array(key("files/").utf8)
    var others: [(key: String, value: UInt64)] = []
    for object in listing {
      guard object.key.utf8.starts(with: ofFiles) else {
        others.append(object)
        continue
      }
      let name = object.key.utf8.dropFirst(ofFiles.count)
      if !name.contains(UInt8(ascii: "/")) { setFile(String(Substring(name)), bytes: object.value) }
    }
    for (key, bytes) in others.sorted(by: { $0.key < $1.key }) {
      let path = key.split(separator: "/", omittingEmptySubsequences: false)
      guard path.count == 3, path[0] == cluster else { continue }
      let numbers = path[2].split(separator: "-").compactMap { UInt64($0) }
      guard numbers.count >= 3, numbers[0] <= numbers[1], let microseconds = numbers.last.flatMap(Int64.init(exactly:))
      else { continue }
      let (entries, time) = (LogIndex(numbers[0])..<LogIndex(numbers[1]), Timestamp(microseconds: microseconds))
      let piece = Piece(entries: entries, until: time, bytes: bytes)
      let base = Base(entries: entries, generation: LogIndex(numbers[2]), time: time, bytes: bytes)
      if key == self.key(piece.name) { add(piece) } else if key == self.key(base.name) { add(base) }
    }
  }

  /// Returns an index for each folder that has a base or a piece in the listing.
  package static func all(in listing: [String: UInt64]) -> [ArchiveIndex] {
    Set(listing.keys.map { $0.prefix { $0 != "/" } }).sorted().map {
      ArchiveIndex(cluster: String($0), listing: listing)
    }
    .filter { !$0.bases.isEmpty || !$0.pieces.isEmpty }
  }

  package var bytes: UInt64 { bases.map(\.bytes).reduce(pieceBytes &+ fileBytes, &+) }

  package var objectCount: Int { pieces.count + bases.count + files.count }

  /// As a store would list it.
  var listing: [String: UInt64] {
    let all = pieces.map { ($0.name, $0.bytes) } + bases.map { ($0.name, $0.bytes) } + files.map { ("files/\($0)", $1) }
    return Dictionary(all.map { (key($0), $1) }) { $1 }
  }

  func key(_ name: String) -> String { "\(cluster)/\(name)" }

  private static func name(_ folder: String, _ indexes: LogIndex..., at time: Timestamp) -> String {
    folder + "/" + padded(indexes.map(\.description) + ["\(time.microseconds)"])
  }

  /// With as many digits as the largest number has, so that names sort as numbers do.
  static func padded(_ numbers: [String]) -> String {
    numbers.map { String(repeating: "0", count: 20 - $0.count) + $0 }.joined(separator: "-")
  }

  mutating func add(_ piece: Piece) {
    let slot = (pieces.lastIndex { $0.entries.lowerBound <= piece.entries.lowerBound } ?? -1) + 1
    // No slice may be alive when its array changes: that would copy the whole array for each piece.
    let isKnown = pieces[..<slot].reversed().prefix { $0.entries.lowerBound == piece.entries.lowerBound }
      .contains { $0.entries == piece.entries && $0.until == piece.until }
    guard !isKnown else { return }
    pieces.insert(piece, at: slot)
    pieceBytes &+= piece.bytes
    var run = Run(entries: piece.entries, latest: piece, last: piece)
    let first = (runs.lastIndex { $0.entries.upperBound < piece.entries.lowerBound } ?? -1) + 1
    let touched = runs[first...].prefix { $0.entries.lowerBound <= piece.entries.upperBound }.indices
    for other in runs[touched] {
      let start = min(run.entries.lowerBound, other.entries.lowerBound)
      run.entries = start..<max(run.entries.upperBound, other.entries.upperBound)
      if other.latest.until > run.latest.until { run.latest = other.latest }
      if run.last.precedes(other.last) { run.last = other.last }
    }
    runs.replaceSubrange(touched, with: [run])
  }

  mutating func add(_ base: Base) {
    guard !bases.contains(base) else { return }
    bases.insert(base, at: (bases.lastIndex { $0.entries.upperBound <= base.entries.upperBound } ?? -1) + 1)
  }

  mutating func add(contentsOf other: ArchiveIndex) {
    for piece in other.pieces { add(piece) }
    for base in other.bases { add(base) }
    for (name, bytes) in other.files { setFile(name, bytes: bytes) }
  }

  /// - Parameter bytes: nil: the object is not there.
  mutating func setFile(_ name: String, bytes: UInt64?) {
    fileBytes = fileBytes &+ (bytes ?? 0) &- (exchange(&files[name], with: bytes) ?? 0)
  }

  mutating func remove(_ keys: Set<String>) {
    guard !keys.isEmpty else { return }
    let kept = pieces.filter { !keys.contains(key($0.name)) }
    (pieces, runs, pieceBytes) = ([], [], 0)
    for piece in kept { add(piece) }
    bases = bases.filter { !keys.contains(key($0.name)) }
    let ofFiles = key("files/")
    for key in keys where key.hasPrefix(ofFiles) { setFile(String(key.dropFirst(ofFiles.count)), bytes: nil) }
  }

  // MARK: Restoring

  /// The entries from the first one at or after `start` that no piece has, up to the next that one has.
  func gap(from start: LogIndex) -> Range<LogIndex> {
    var end = start
    for run in runs where !run.entries.isEmpty {
      guard run.entries.lowerBound <= end else { return end..<run.entries.lowerBound }
      end = max(end, run.entries.upperBound)
    }
    return end..<LogIndex(.max)
  }

  private func chain(from start: LogIndex, to end: LogIndex) -> [Piece] {
    pieces.filter { $0.entries.upperBound >= start && $0.entries.upperBound <= end }
  }

  /// The newest moment that can be restored from a base; nil while the entries do not reach the base's own time.
  func reach(of base: Base) -> Timestamp? {
    let (start, end) = (base.entries.lowerBound, gap(from: base.entries.lowerBound).lowerBound)
    guard end >= base.entries.upperBound, let run = runs.last(where: { $0.entries.upperBound == end })
    else { return nil }
    if run.isSetBack { return run.until }
    let latest = run.latest
    let until = latest.entries.upperBound >= start ? latest.until : chain(from: start, to: end).map(\.until).max()
    return until.flatMap { $0 >= base.time ? $0 : nil }
  }

  /// The newest moment that can be restored.
  package var restorableUntil: Timestamp? { bases.reversed().lazy.compactMap(reach).first }

  /// The latest time of any piece, whether or not it can be restored.
  var latestTime: Timestamp? {
    guard let last = runs.last?.until, let latest = runs.map(\.until).max() else { return nil }
    return last.believable < latest ? last : latest
  }

  /// Whether a restore gets as far as the newest piece.
  var isWhole: Bool { restorableUntil != nil && restorableUntil == latestTime }

  /// Missing entries that keep a restore from the newest moment. An interrupted upload leaves none.
  var holeAfterNewestBase: Range<LogIndex>? {
    guard !isWhole, let hole = bases.last.map({ gap(from: $0.entries.lowerBound) }) else { return nil }
    return hole.upperBound == LogIndex(.max) ? nil : hole
  }

  /// All moments that can be restored, in order.
  package var periods: [ClosedRange<Timestamp>] {
    var periods: [ClosedRange<Timestamp>] = []
    for next in bases.compactMap(period).sorted(by: { $0.lowerBound < $1.lowerBound }) {
      let earlier = (periods.last?.contains(next.lowerBound) == true ? periods.popLast() : nil) ?? next
      periods.append(earlier.lowerBound...max(next.upperBound, earlier.upperBound))
    }
    return periods
  }

  /// The period of a base whose clock was ahead begins where that clock was set back.
  private func period(of base: Base) -> ClosedRange<Timestamp>? {
    guard let until = reach(of: base) else { return nil }
    if base.time <= until { return base.time...until }
    let end = gap(from: base.entries.lowerBound).lowerBound
    let later = chain(from: base.entries.upperBound, to: end).filter { $0.until <= until }
    return later.min { $0.precedes($1) }.map { $0.until...until }
  }

  /// - Parameter time: nil: the newest moment, provided that no later entries lie beyond a gap.
  package func backup(at time: Timestamp?) throws(ArchiveError) -> Backup {
    if let wanted = time ?? latestTime {
      let cut = time.flatMap { TimeCut(at: $0, in: pieces, bases: bases) }
      for base in bases.reversed() {
        guard let until = reach(of: base) else { continue }
        var end = gap(from: base.entries.lowerBound).lowerBound
        if let cut, cut.note != nil {
          // The times of this base and its pieces may be the other clock's.
          guard base.time <= wanted || cut.follows(base), until >= wanted || cut.precedesSetBack,
            (base.entries.upperBound...end).contains(cut.end)
          else { continue }
        } else {
          guard time == nil ? until == wanted : period(of: base)?.contains(wanted) == true else { continue }
        }
        var chain = chain(from: base.entries.lowerBound, to: end)
        // If the base's clock was ahead, an earlier passage of the time may lie within the base.
        let dated = base.time <= wanted ? chain : chain.filter { $0.entries.upperBound >= base.entries.upperBound }
        if let enough = cut?.note == nil ? time.flatMap({ TimeCut(at: $0, in: dated, bases: [base]) }) : cut {
          end = max(enough.end, base.entries.upperBound)
          chain.removeAll { $0.entries.lowerBound >= end }
        }
        return Backup(base: base, pieces: chain, until: time ?? until, end: end, note: cut?.note)
      }
    }
    guard !periods.isEmpty else { throw ArchiveError("the archive of cluster \(cluster) has no complete backup yet") }
    if let time, periods.contains(where: { $0.contains(time) }),
      let note = TimeCut(at: time, in: pieces, bases: bases)?.note
    {
      throw ArchiveError("the archive of cluster \(cluster) has no backup of that moment: \(note). Choose another time")
    }
    let problem = time.map { "does not cover \($0.rfc3339)" } ?? "has a gap before its newest entries"
    throw ArchiveError(
      "the archive of cluster \(cluster) \(problem); choose a time "
        + periods.map { "from \($0.seconds.first) to \($0.seconds.last)" }.joined(separator: ", or "))
  }
}

extension ClosedRange<Timestamp> {
  /// The first and the last whole second in it, as RFC 3339.
  package var seconds: (first: String, last: String) {
    (lowerBound.advanced(by: .microseconds(999_999)).rfc3339, upperBound.rfc3339)
  }
}
