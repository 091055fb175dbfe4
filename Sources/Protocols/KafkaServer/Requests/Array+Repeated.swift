import Algorithms

// Handlers answer for each name once, with these or `uniqued(on:)`. By naming one large thing again and again, a small request could
// otherwise ask for gigabytes.
extension Array {
  /// The keys that more than one element has.
  func repeated<Key: Hashable>(by key: (Element) -> Key) -> Set<Key> {
    var seen: Set<Key> = []
    return Set(map(key).filter { !seen.insert($0).inserted })
  }

  /// Leaves each once.
  ///
  /// - Returns: the keys that there were more of.
  mutating func removeRepeated<Key: Hashable>(by key: (Element) -> Key) -> Set<Key> {
    defer { self = uniqued(on: key) }
    return repeated(by: key)
  }
}
