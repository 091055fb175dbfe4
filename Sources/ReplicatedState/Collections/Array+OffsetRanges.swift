package import LogFormat

/// Sets of offsets, as ranges that ascend and do not overlap.
extension [Range<Offset>] {
  package var offsetCount: Int { reduce(0) { $0 + $1.length } }

  package func contains(offset: Offset) -> Bool {
    let index = sortedIndex { $0.upperBound <= offset }
    return index < count && self[index].contains(offset)
  }

  /// It takes time for each range of this set, and only a search in the other.
  package func intersection(_ other: Self) -> Self {
    flatMap { range in
      other[other.sortedIndex { $0.upperBound <= range.lowerBound }...]
        .prefix { $0.lowerBound < range.upperBound }.map { $0.clamped(to: range) }
    }
  }

  /// Adds offsets that come after all others.
  package mutating func extend(by range: Range<Offset>) {
    guard let last, last.upperBound == range.lowerBound else { return append(range) }
    self[count - 1] = last.lowerBound..<range.upperBound
  }
}
