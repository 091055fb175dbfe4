import LogFormat

extension TopicName {
  /// The name that was probably meant by one that does not exist; nil when none is similar enough.
  package static func nearest(to name: TopicName, among names: some Sequence<TopicName>) -> TopicName? {
    let wanted = folded(name)
    // One mistake in three characters, and three at most: more than that is another word.
    var limit = min(wanted.count / 3, 3)
    var nearest: TopicName?
    for candidate in names {
      guard let distance = distance(from: wanted, to: folded(candidate), limit: limit) else { continue }
      nearest = candidate
      guard distance > 0 else { break }
      // From now on only what is nearer.
      limit = distance - 1
    }
    return nearest
  }

  /// Letters without their case. The other characters of a name stay different from each other and from all letters.
  private static func folded(_ name: TopicName) -> [UInt8] {
    name.rawValue.utf8.map { $0 | 0x20 }
  }

  /// How many characters are missing, added, wrong or swapped with the next one; nil when that is more than `limit`.
  private static func distance(from left: [UInt8], to right: [UInt8], limit: Int) -> Int? {
    guard abs(left.count - right.count) <= limit else { return nil }
    // Topics of one team often begin alike.
    let shared = zip(left, right).prefix { $0 == $1 }.count
    let left = Array(left[shared...])
    let right = Array(right[shared...])
    var beforeLast: [Int] = []
    var last = Array(0...right.count)
    for i in left.indices {
      var row = [i + 1]
      for j in right.indices {
        var cost = min(last[j] + (left[i] == right[j] ? 0 : 1), last[j + 1] + 1, row[j] + 1)
        if i > 0, j > 0, left[i] == right[j - 1], left[i - 1] == right[j] { cost = min(cost, beforeLast[j - 1] + 1) }
        row.append(cost)
      }
      // It never falls from row to row.
      guard let least = row.min(), least <= limit else { return nil }
      (beforeLast, last) = (last, row)
    }
    return last[right.count] <= limit ? last[right.count] : nil
  }
}
