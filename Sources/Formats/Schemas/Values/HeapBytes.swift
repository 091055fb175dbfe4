/// An allocation takes about this much beside its contents: Swift's header, and the allocator's own.
private let allocationBytes = 48

/// These estimate memory for the bound of a cache.
extension Array {
  var heapBytes: Int { capacity == 0 ? 0 : allocationBytes + capacity * MemoryLayout<Element>.stride }
}

extension [String] {
  var heapBytesWithTexts: Int { reduce(heapBytes) { $0 + $1.heapBytes } }
}

extension Dictionary {
  /// A quarter of the buckets stays free.
  var heapBytes: Int {
    capacity == 0
      ? 0 : 2 * allocationBytes + (capacity + 1) * 4 / 3 * (MemoryLayout<Key>.stride + MemoryLayout<Value>.stride)
  }
}

extension Dictionary where Key == String {
  var heapBytesWithKeys: Int { keys.reduce(heapBytes) { $0 + $1.heapBytes } }
}

extension String {
  /// A short text is stored inline.
  var heapBytes: Int { utf8.count < MemoryLayout<String>.size ? 0 : allocationBytes + utf8.count }
}
