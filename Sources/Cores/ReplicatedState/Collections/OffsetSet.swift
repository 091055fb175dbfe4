package import LogFormat

/// A set of offsets, stored as ranges that ascend and do not touch.
package struct OffsetSet: Hashable, Sendable {
  package private(set) var ranges: [Range<Offset>] = []

  package init() {}
  package init(_ range: Range<Offset>) { insert(range) }

  /// The ranges may overlap and come in any order, but ascending ones are fastest.
  package init(_ ranges: some Sequence<Range<Offset>>) {
    for range in ranges { insert(range) }
  }

  package var isEmpty: Bool { ranges.isEmpty }
  package var offsetCount: Int { ranges.reduce(0) { $0 + $1.length } }
  package var gapCount: Int { max(0, ranges.count - 1) }

  /// Returns the first range that ends after `offset`, without its part before `offset`.
  package func first(from offset: Offset) -> Range<Offset>? {
    ranges[index(endingAfter: offset)...].first.map { max(offset, $0.lowerBound)..<$0.upperBound }
  }

  package func contains(_ offset: Offset) -> Bool { first(from: offset)?.lowerBound == offset }

  package func contains(_ range: Range<Offset>) -> Bool { clamped(to: range).ranges == [range] }

  package mutating func insert(_ range: Range<Offset>) {
    guard !range.isEmpty else { return }
    guard let last = ranges.last, range.lowerBound <= last.upperBound else { return ranges.append(range) }
    let first = ranges.sortedIndex { $0.upperBound < range.lowerBound }
    let end = ranges.sortedIndex { $0.lowerBound <= range.upperBound }
    guard first < end else { return ranges.insert(range, at: first) }
    let joined = min(range.lowerBound, ranges[first].lowerBound)..<max(range.upperBound, ranges[end - 1].upperBound)
    ranges.replaceSubrange(first..<end, with: CollectionOfOne(joined))
  }

  package func clamped(to bounds: Range<Offset>) -> OffsetSet {
    let rest = ranges[index(endingAfter: bounds.lowerBound)...]
    return OffsetSet(rest.prefix { $0.lowerBound < bounds.upperBound }.map { $0.clamped(to: bounds) })
  }

  package func union(_ other: OffsetSet) -> OffsetSet {
    guard !isEmpty, !other.isEmpty else { return isEmpty ? other : self }
    return OffsetSet((ranges + other.ranges).sorted { $0.lowerBound < $1.lowerBound })
  }

  /// It takes time for each range of this set, and only a search in the other.
  package func intersection(_ other: OffsetSet) -> OffsetSet {
    OffsetSet(ranges.flatMap { other.clamped(to: $0).ranges })
  }

  package func subtracting(_ other: OffsetSet) -> OffsetSet {
    guard !other.isEmpty else { return self }
    var result = OffsetSet()
    for range in ranges {
      var start = range.lowerBound
      while let removed = other.first(from: start), removed.lowerBound < range.upperBound {
        result.insert(start..<removed.lowerBound)
        start = min(removed.upperBound, range.upperBound)
      }
      result.insert(start..<range.upperBound)
    }
    return result
  }

  /// Fills the smallest gaps until at most `count` are left. The set only grows by that.
  package mutating func fillGaps(leaving count: Int) {
    guard gapCount > count else { return }
    let gaps = zip(ranges, ranges.dropFirst()).map { $0.upperBound..<$1.lowerBound }
    let smallest = gaps.sorted { ($0.length, $0.lowerBound) < ($1.length, $1.lowerBound) }.dropLast(count)
    self = union(OffsetSet(smallest.sorted { $0.lowerBound < $1.lowerBound }))
  }

  private func index(endingAfter offset: Offset) -> Int { ranges.sortedIndex { $0.upperBound <= offset } }
}
