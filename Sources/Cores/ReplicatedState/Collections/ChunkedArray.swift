/// An array in chunks: a change to an array that is held twice copies one chunk and not everything.
struct ChunkedArray<Element: Sendable>: RandomAccessCollection, Sendable {
  /// 8 KiB of partitions: copied in less than a microsecond, as are the references to the chunks of the largest table.
  private static var chunkLength: Int { 256 }

  /// All are full but the last, so that equal arrays have equal chunks.
  private var chunks: ContiguousArray<ContiguousArray<Element>> = []
  private(set) var count = 0

  var startIndex: Int { 0 }
  var endIndex: Int { count }

  subscript(position: Int) -> Element {
    // Inlined, a search that looks at one field does not copy the whole element.
    @inline(__always) get { chunks[position / Self.chunkLength][position % Self.chunkLength] }
    set { chunks[position / Self.chunkLength][position % Self.chunkLength] = newValue }
  }

  mutating func append(_ element: Element) {
    if count % Self.chunkLength == 0 { chunks.append([]) }
    chunks[count / Self.chunkLength].append(element)
    count += 1
  }

  /// Moves the later elements, which is several times as quick as copying them.
  mutating func remove(at position: Int) {
    chunks[position / Self.chunkLength].remove(at: position % Self.chunkLength)
    for chunk in position / Self.chunkLength + 1..<chunks.count {
      let moved = chunks[chunk].removeFirst()
      chunks[chunk - 1].append(moved)
    }
    count -= 1
    if count % Self.chunkLength == 0 { chunks.removeLast() }
  }
}

extension ChunkedArray: Equatable where Element: Equatable {}
extension ChunkedArray: Hashable where Element: Hashable {}

extension RandomAccessCollection where Self.Index == Int {
  /// The first index whose element is not before what is looked for, in a collection that is sorted by that.
  @inlinable package func sortedIndex(where isBefore: (Element) -> Bool) -> Int {
    var low = startIndex
    var high = endIndex
    while low < high {
      let middle = low + (high - low) / 2
      if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
