package import LogFormat

/// A key that chooses its page in a ``PagedDictionary``.
package protocol PageKey: Hashable, Sendable {
  /// Equal for equal keys, and evenly spread in its low bits.
  var pageHash: Int { get }
}

extension PageKey {
  package var pageHash: Int { hashValue }
}

extension String: PageKey {}

extension PartitionNumber: PageKey {
  package var pageHash: Int { Int(rawValue) }
}

extension Int64: PageKey {
  /// Fibonacci hashing, which costs one multiplication.
  package var pageHash: Int { Int(truncatingIfNeeded: (UInt64(bitPattern: self) &* 0x9E37_79B9_7F4A_7C15) >> 32) }
}

/// A dictionary in pages. A change to one that is held twice copies one page, and growth rehashes one page, so neither holds up an
/// event loop. Like a dictionary, it has no order.
package struct PagedDictionary<Key: PageKey, Value: Sendable>: Sequence, Sendable, ExpressibleByDictionaryLiteral {
  /// A million keys make pages of a thousand, which are copied in some microseconds.
  private static var pageCount: Int { 1024 }
  /// Up to this many keys share one page, so that a small table stays small.
  private static var singlePageKeys: Int { 256 }

  /// There is none before the first key, because each append makes empty tables as placeholders.
  fileprivate var pages: ContiguousArray<[Key: Value]> = []
  package private(set) var count = 0

  package init() {}

  package init(dictionaryLiteral elements: (Key, Value)...) {
    for (key, value) in elements { self[key] = value }
  }

  package var isEmpty: Bool { count == 0 }
  package var keys: some Sequence<Key> { lazy.map(\.key) }
  package var values: some Sequence<Value> { lazy.map(\.value) }

  private func page(of key: Key) -> Int { pages.count == 1 ? 0 : key.pageHash & (Self.pageCount - 1) }

  package subscript(key: Key) -> Value? {
    get { isEmpty ? nil : pages[page(of: key)][key] }
    set {
      guard let newValue else {
        removeValue(forKey: key)
        return
      }
      if pages.isEmpty { pages = [[:]] }
      guard pages[page(of: key)].updateValue(newValue, forKey: key) == nil else { return }
      count += 1
      if pages.count == 1, count > Self.singlePageKeys { spread() }
    }
  }

  /// With the key as it is stored: an equal string may be spelled with other Unicode scalars.
  package func element(forKey key: Key) -> (key: Key, value: Value)? {
    guard !isEmpty else { return nil }
    let page = pages[page(of: key)]
    return page.index(forKey: key).map { page[$0] }
  }

  /// To change a large value in place, remove it and put it back.
  @discardableResult
  package mutating func removeValue(forKey key: Key) -> Value? {
    guard !isEmpty else { return nil }
    let value = pages[page(of: key)].removeValue(forKey: key)
    if value != nil { count -= 1 }
    return value
  }

  private mutating func spread() {
    let all = pages[0]
    pages = ContiguousArray(repeating: [:], count: Self.pageCount)
    for (key, value) in all { pages[page(of: key)][key] = value }
  }

  package func makeIterator() -> FlattenSequence<ContiguousArray<[Key: Value]>>.Iterator {
    pages.joined().makeIterator()
  }
}

/// Goes through the keys of a ``PagedDictionary`` over several turns of an event loop, and holds no copy of it meanwhile. Each key that
/// is there all the time comes at least once. Those of a small dictionary come in order, as a simulation needs it.
package struct PageCursor<Key: PageKey & Comparable> {
  private var nextPage = 0
  private var keys: ArraySlice<Key> = []

  package init() {}

  /// The key may have been removed since its page was read.
  package mutating func next(in dictionary: PagedDictionary<Key, some Sendable>) -> Key? {
    while keys.isEmpty, nextPage < dictionary.pages.count {
      keys = dictionary.pages[nextPage].keys.sorted()[...]
      nextPage += 1
    }
    return keys.popFirst()
  }
}

extension PagedDictionary: Equatable where Value: Equatable {
  package static func == (left: Self, right: Self) -> Bool {
    left.count == right.count && left.allSatisfy { right[$0.key] == $0.value }
  }
}

extension PagedDictionary: Hashable where Value: Hashable {
  package func hash(into hasher: inout Hasher) { hasher.combine(count) }
}
