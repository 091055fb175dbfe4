extension Array where Element: Equatable {
  /// How many characters are missing, added, wrong or swapped with the next one; nil when that is more than `limit`.
  @inlinable
  package func editDistance(to other: Self, limit: Int) -> Int? {
    guard abs(count - other.count) <= limit else { return nil }
    // Names often begin alike.
    let shared = zip(self, other).prefix { $0 == $1 }.count
    let left = Array(self[shared...])
    let right = Array(other[shared...])
    var beforeLast: [Int] = []
    var last = [Int](0...right.count)
    for i in left.indices {
      var row = [i + 1]
      for j in right.indices {
        var cost = Swift.min(last[j] + (left[i] == right[j] ? 0 : 1), last[j + 1] + 1, row[j] + 1)
        if i > 0, j > 0, left[i] == right[j - 1], left[i - 1] == right[j] {
          cost = Swift.min(cost, beforeLast[j - 1] + 1)
        }
        row.append(cost)
      }
      // The least cost never falls from row to row.
      guard let least = row.min(), least <= limit else { return nil }
      (beforeLast, last) = (last, row)
    }
    return last[right.count] <= limit ? last[right.count] : nil
  }
}
