/// Keys in the order of their ranks, such as the times of their last use, so that a table finds its oldest row without a search.
/// Keys of one rank are in their own order.
///
/// It is kept in chunks: a change moves at most one of them, and copies only that one if the ranking is held twice.
package struct Ranking<Rank: Comparable & Sendable, Key: Comparable & Sendable>: Hashable, Sendable {
  package struct Entry: Comparable, Sendable {
    package let rank: Rank
    package let key: Key

    package static func < (left: Self, right: Self) -> Bool { (left.rank, left.key) < (right.rank, right.key) }
  }

  private typealias Position = (chunk: Int, index: Int)

  /// A few KiB, which are copied in some microseconds.
  private static var longestChunk: Int { 256 }

  /// None is empty.
  private var chunks: ContiguousArray<ContiguousArray<Entry>> = []

  package init() {}

  package var isEmpty: Bool { chunks.isEmpty }
  package var first: Entry? { chunks.first?.first }

  /// Returns those below and above the ranks, in order. It takes no time for the others.
  package func entries(outside ranks: ClosedRange<Rank>) -> some Sequence<Entry> {
    let gapStart = position { $0.rank < ranks.lowerBound }
    let gapEnd = position { $0.rank <= ranks.upperBound }
    return sequence(state: (chunk: 0, index: 0)) { [chunks] (next: inout Position) -> Entry? in
      if next == gapStart { next = gapEnd }
      guard next.chunk < chunks.count else { return nil }
      let entry = chunks[next.chunk][next.index]
      next = next.index + 1 < chunks[next.chunk].count ? (next.chunk, next.index + 1) : (next.chunk + 1, 0)
      return entry
    }
  }

  /// - Precondition: the key is not there at this rank.
  package mutating func insert(_ key: Key, at rank: Rank) {
    let entry = Entry(rank: rank, key: key)
    guard !isEmpty else { return chunks.append([entry]) }
    let place = position { $0 < entry }
    let chunk = min(place.chunk, chunks.count - 1)
    let index = chunk == place.chunk ? place.index : chunks[chunk].count
    chunks[chunk].insert(entry, at: index)
    splitIfLong(chunk)
  }

  package mutating func remove(_ key: Key, at rank: Rank) {
    let entry = Entry(rank: rank, key: key)
    let (chunk, index) = position { $0 < entry }
    guard chunk < chunks.count, chunks[chunk][index] == entry else { return }
    chunks[chunk].remove(at: index)
    if chunks[chunk].isEmpty {
      chunks.remove(at: chunk)
    } else if chunks.count > 1, chunks[chunk].count < Self.longestChunk / 4 {
      // Otherwise a few entries could each keep the memory of a whole chunk.
      let left = max(chunk - 1, 0)
      let right = chunks.remove(at: left + 1)
      chunks[left] += right
      splitIfLong(left)
    }
  }

  /// Returns the place of the first entry that is not before what is looked for, or else the start of a chunk behind the last.
  private func position(where isBefore: (Entry) -> Bool) -> Position {
    let chunk = chunks.sortedIndex { isBefore($0[$0.count - 1]) }
    return (chunk, chunk < chunks.count ? chunks[chunk].sortedIndex(where: isBefore) : 0)
  }

  private mutating func splitIfLong(_ chunk: Int) {
    let whole = chunks[chunk]
    guard whole.count > Self.longestChunk else { return }
    let middle = whole.count / 2
    chunks[chunk] = ContiguousArray(whole[..<middle])
    chunks.insert(ContiguousArray(whole[middle...]), at: chunk + 1)
  }

  // Where the chunks end depends on the order of the changes, and does not count.
  package static func == (left: Self, right: Self) -> Bool { left.chunks.joined().elementsEqual(right.chunks.joined()) }
  package func hash(into hasher: inout Hasher) { hasher.combine(isEmpty) }
}
