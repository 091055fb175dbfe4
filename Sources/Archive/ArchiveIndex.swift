package import CommitLog

/// What one cluster has in its archive, by the names of the objects, and what follows from that. A value without I/O.
///
/// No object is ever rewritten, and each holds only what is committed. So two nodes that both take themselves for the leader, or a
/// listing that is late, lead to entries being stored twice and to nothing worse.
package struct ArchiveIndex: Sendable {
  /// Consecutive entries. One without any says that nothing was written until its time.
  package struct Piece: Hashable, Sendable {
    package var entries: Range<LogIndex>
    /// Whatever was acknowledged before this time comes before the piece's end.
    var until: Timestamp
    package var bytes: UInt64 = 0

    var name: String { ArchiveIndex.name("entries", entries.lowerBound, entries.upperBound, at: until) }
  }

  /// Where a restore begins: the state at the start of `entries`, and the merged files as they were at their end.
  package struct Base: Hashable, Sendable {
    package var entries: Range<LogIndex>
    /// Of the manifest.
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
  }

  package let cluster: String
  /// Sorted by their first entries.
  private(set) var pieces: [Piece] = []
  /// Sorted by their ends.
  private(set) var bases: [Base] = []
  /// The sizes of merged files, by name.
  var files: [String: UInt64] = [:]

  /// Objects with names of any other form are somebody else's.
  package init(cluster: String, listing: [String: UInt64]) {
    self.cluster = cluster
    for (key, bytes) in listing.sorted(by: { $0.key < $1.key }) {
      let path = key.split(separator: "/", omittingEmptySubsequences: false)
      guard path.count == 3, path[0] == cluster else { continue }
      if path[1] == "files" { files[String(path[2])] = bytes }
      let numbers = path[2].split(separator: "-").compactMap { UInt64($0) }
      guard numbers.count >= 3, numbers[0] <= numbers[1], let microseconds = numbers.last.flatMap(Int64.init(exactly:))
      else { continue }
      let (entries, time) = (LogIndex(numbers[0])..<LogIndex(numbers[1]), Timestamp(microseconds: microseconds))
      let piece = Piece(entries: entries, until: time, bytes: bytes)
      let base = Base(entries: entries, generation: LogIndex(numbers[2]), time: time, bytes: bytes)
      if key == self.key(piece.name) { add(piece) } else if key == self.key(base.name) { add(base) }
    }
  }

  /// Of each cluster that has a base in the listing.
  package static func all(in listing: [String: UInt64]) -> [ArchiveIndex] {
    Set(listing.keys.map { $0.prefix { $0 != "/" } }).sorted().map {
      ArchiveIndex(cluster: String($0), listing: listing)
    }
    .filter { !$0.bases.isEmpty }
  }

  package var bytes: UInt64 { (pieces.map(\.bytes) + bases.map(\.bytes) + files.values).reduce(0, &+) }

  func key(_ name: String) -> String { "\(cluster)/\(name)" }

  func key(_ file: MergedFile) -> String {
    key(
      "files/" + (PlantedMergeFault.objectNameUsedTwice.isPlanted ? String(file.name.prefix { $0 != "-" }) : file.name))
  }

  /// With as many digits as the largest number has, so that names sort as numbers do.
  private static func name(_ folder: String, _ indexes: LogIndex..., at time: Timestamp) -> String {
    let numbers = indexes.map(\.description) + ["\(time.microseconds)"]
    return folder + "/" + numbers.map { String(repeating: "0", count: 20 - $0.count) + $0 }.joined(separator: "-")
  }

  mutating func add(_ piece: Piece) {
    pieces.insert(piece, at: (pieces.lastIndex { $0.entries.lowerBound <= piece.entries.lowerBound } ?? -1) + 1)
  }

  mutating func add(_ base: Base) {
    bases.insert(base, at: (bases.lastIndex { $0.entries.upperBound <= base.entries.upperBound } ?? -1) + 1)
  }

  mutating func remove(_ keys: Set<String>) {
    pieces = pieces.filter { !keys.contains(key($0.name)) }
    bases = bases.filter { !keys.contains(key($0.name)) }
    files = files.filter { !keys.contains(key("files/\($0.key)")) }
  }

  // MARK: Restoring

  /// The entries from the first one at or after `start` that no piece has, up to the next that one has.
  func gap(from start: LogIndex) -> Range<LogIndex> {
    var end = start
    for piece in pieces where !piece.entries.isEmpty {
      guard piece.entries.lowerBound <= end else { return end..<piece.entries.lowerBound }
      end = max(end, piece.entries.upperBound)
    }
    return end..<LogIndex(.max)
  }

  /// nil while the entries do not reach the base's own time.
  private func backup(of base: Base) -> Backup? {
    let end = gap(from: base.entries.lowerBound).lowerBound
    let chain = pieces.filter { $0.entries.upperBound >= base.entries.lowerBound && $0.entries.upperBound <= end }
    guard end >= base.entries.upperBound, let until = chain.map(\.until).max(), until >= base.time else { return nil }
    return Backup(base: base, pieces: chain, until: until)
  }

  /// The newest moment that can be restored.
  package var restorableUntil: Timestamp? { bases.reversed().lazy.compactMap(backup).first?.until }

  /// All moments that can be restored, in order.
  package var periods: [ClosedRange<Timestamp>] {
    var periods: [ClosedRange<Timestamp>] = []
    for base in bases.sorted(by: { $0.time < $1.time }) {
      guard let until = backup(of: base)?.until else { continue }
      let earlier = periods.last?.contains(base.time) == true ? periods.popLast() : nil
      periods.append((earlier?.lowerBound ?? base.time)...max(until, earlier?.upperBound ?? until))
    }
    return periods
  }

  /// - Parameter time: nil: the newest moment, provided that no later entries lie beyond a gap.
  package func backup(at time: Timestamp?) throws(ArchiveError) -> Backup {
    if let wanted = time ?? pieces.map(\.until).max() {
      for base in bases.reversed() where base.time <= wanted {
        guard var backup = backup(of: base), backup.until >= wanted else { continue }
        if time != nil, let end = backup.pieces.filter({ $0.until >= wanted }).map(\.entries.upperBound).min() {
          backup.pieces.removeAll { $0.entries.lowerBound >= max(end, base.entries.upperBound) }
          backup.until = wanted
        }
        return backup
      }
    }
    guard !periods.isEmpty else { throw ArchiveError("the archive of cluster \(cluster) has no complete backup yet") }
    let problem = time.map { "does not cover \($0.rfc3339)" } ?? "has a gap before its newest entries"
    throw ArchiveError(
      "the archive of cluster \(cluster) \(problem); choose a time "
        + periods.map { "from \($0.seconds.first) to \($0.seconds.last)" }.joined(separator: ", or "))
  }

  // MARK: Retention

  /// The keys of what no restore to `horizon` or later needs.
  ///
  /// Bases go first, and what they name only once a later listing lacks them, so a restore that has begun gets that long to finish.
  ///
  /// - Parameter oldestFiles: those of the first base. A file made before it that it lacks was replaced, and no later base can name it.
  func garbage(before horizon: Timestamp, oldestFiles: [MergedFile]) -> [String] {
    guard let oldest = bases.first, let start = bases.map(\.entries.lowerBound).min(), let until = restorableUntil
    else { return [] }
    let firstKept = bases.lastIndex { $0.time <= horizon && backup(of: $0) != nil } ?? 0
    var names = bases[..<firstKept].map(\.name)
    // A base before the first one may just not be listed yet, unless it would be too old anyway.
    guard oldest.time <= horizon else { return (names + outdatedTimes(before: until)).map(key) }
    names +=
      pieces.filter { $0.entries.upperBound < start && !$0.entries.isEmpty }.map(\.name) + outdatedTimes(before: until)
    let needed = Set(oldestFiles.map(\.name))
    names += files.keys.sorted().filter { name in
      !needed.contains(name) && MergedFile.point(inName: name).map { $0 <= oldest.generation } == true
    }.map { "files/\($0)" }
    return names.map(key)
  }

  /// Pieces without entries, where the next one at the same place tells a later time.
  private func outdatedTimes(before until: Timestamp) -> [String] {
    zip(pieces, pieces.dropFirst()).filter { piece, next in
      piece.entries.isEmpty && next.entries.lowerBound == piece.entries.lowerBound
        && piece.until < min(until, next.until)
    }.map(\.0.name)
  }
}

extension ClosedRange<Timestamp> {
  /// The first and the last whole second in it, as RFC 3339.
  package var seconds: (first: String, last: String) {
    (lowerBound.advanced(by: .microseconds(999_999)).rfc3339, upperBound.rfc3339)
  }
}
