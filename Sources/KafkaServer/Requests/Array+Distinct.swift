extension Array {
  /// Each once. By naming one large thing again and again, a small request could ask for gigabytes.
  func distinct<Key: Hashable>(by key: (Element) -> Key) -> Self {
    var seen: Set<Key> = []
    return filter { seen.insert(key($0)).inserted }
  }

  /// The keys that more than one element has.
  func repeated<Key: Hashable>(by key: (Element) -> Key) -> Set<Key> {
    var seen: Set<Key> = []
    return Set(map(key).filter { !seen.insert($0).inserted })
  }

  /// Leaves each once.
  ///
  /// - Returns: the keys that there were more of.
  mutating func removeRepeated<Key: Hashable>(by key: (Element) -> Key) -> Set<Key> {
    defer { self = distinct(by: key) }
    return repeated(by: key)
  }
}
