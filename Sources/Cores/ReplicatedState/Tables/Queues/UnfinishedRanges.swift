package import LogFormat

/// Disjoint ranges in the order of their offsets. Neighbors with the same state are joined, so equal contents have equal ranges.
///
/// They are kept in pages, so that a change among 100,000 ranges moves, and copies, only one page.
package struct UnfinishedRanges: Sequence, Hashable, Sendable {
  /// A full page has 6 KiB.
  private static let pageSize = 128

  /// No page is empty.
  private var pages: [[UnfinishedRange]] = []
  package private(set) var rangeCount = 0
  package private(set) var recordCount = 0
  /// The bytes that the holders and the hashes of keys take in a checkpoint.
  private(set) var lockBytes = 0

  package init() {}

  package var isEmpty: Bool { pages.isEmpty }
  package var first: UnfinishedRange? { pages.first?.first }

  /// Returns the first range that ends behind `offset`, without its part before `offset`.
  package func first(from offset: Offset) -> UnfinishedRange? {
    guard let (page, row) = position(endingAfter: offset) else { return nil }
    let found = pages[page][row]
    return UnfinishedRange(Swift.max(offset, found.offsets.lowerBound)..<found.offsets.upperBound, found.state)
  }

  /// - Parameter range: must not overlap another one.
  package mutating func insert(_ range: UnfinishedRange) {
    guard !range.offsets.isEmpty else { return }
    var (start, end) = (range.offsets.lowerBound, range.offsets.upperBound)
    if let (page, row) = position(endingAfter: start) {
      let after = pages[page][row]
      precondition(after.offsets.lowerBound >= end, "\(range) overlaps \(after)")
      if after.offsets.lowerBound == end, after.state == range.state { end = removeRow(page, row).offsets.upperBound }
    }
    if start.rawValue > 0, let (page, row) = position(endingAfter: Offset(start.rawValue - 1)),
      pages[page][row].offsets.upperBound == start, pages[page][row].state == range.state
    {
      start = removeRow(page, row).offsets.lowerBound
    }
    insertRow(UnfinishedRange(start..<end, range.state))
  }

  /// - Returns: the parts that were present.
  @discardableResult
  package mutating func remove(_ offsets: Range<Offset>) -> [UnfinishedRange] {
    var removed: [UnfinishedRange] = []
    while let (page, row) = position(endingAfter: offsets.lowerBound), pages[page][row].offsets.overlaps(offsets) {
      let found = removeRow(page, row)
      let inside = found.offsets.clamped(to: offsets)
      insertRow(UnfinishedRange(found.offsets.lowerBound..<inside.lowerBound, found.state))
      insertRow(UnfinishedRange(inside.upperBound..<found.offsets.upperBound, found.state))
      removed.append(UnfinishedRange(inside, found.state))
    }
    return removed
  }

  private func position(endingAfter offset: Offset) -> (page: Int, row: Int)? {
    let page = pages.sortedIndex { $0[$0.count - 1].offsets.upperBound <= offset }
    return page < pages.count ? (page, pages[page].sortedIndex { $0.offsets.upperBound <= offset }) : nil
  }

  private mutating func removeRow(_ page: Int, _ row: Int) -> UnfinishedRange {
    let range = pages[page].remove(at: row)
    if pages[page].isEmpty {
      pages.remove(at: page)
    } else if page > 0, pages[page - 1].count + pages[page].count <= Self.pageSize / 2 {
      let rest = pages.remove(at: page)
      pages[page - 1] += rest
    }
    rangeCount -= 1
    lockBytes -= range.state.lockBytes
    recordCount -= range.offsets.length
    return range
  }

  private mutating func insertRow(_ range: UnfinishedRange) {
    guard !range.offsets.isEmpty else { return }
    rangeCount += 1
    lockBytes += range.state.lockBytes
    recordCount += range.offsets.length
    guard let lastCount = pages.last?.count else { return pages.append([range]) }
    let (page, row) = position(endingAfter: range.offsets.lowerBound) ?? (pages.count - 1, lastCount)
    pages[page].insert(range, at: row)
    guard pages[page].count > Self.pageSize else { return }
    let full = pages[page]
    pages[page...page] = [Array(full[..<(full.count / 2)]), Array(full[(full.count / 2)...])]
  }

  package func makeIterator() -> FlattenSequence<[[UnfinishedRange]]>.Iterator { pages.joined().makeIterator() }

  package static func == (left: Self, right: Self) -> Bool { left.elementsEqual(right) }
  package func hash(into hasher: inout Hasher) { hasher.combine(recordCount) }
}
