extension Array {
  /// Each once. By naming one large thing again and again, a small request could ask for gigabytes.
  func distinct<Key: Hashable>(by key: (Element) -> Key) -> Self {
    var seen: Set<Key> = []
    return filter { seen.insert(key($0)).inserted }
  }
}
