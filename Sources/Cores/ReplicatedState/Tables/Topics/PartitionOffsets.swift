package import LogFormat

/// Consecutive offsets of one partition, under the names that users know.
package struct PartitionOffsets: Hashable, Sendable, CustomStringConvertible {
  package let topic: TopicName
  package let index: Int
  package let partition: PartitionNumber
  package var offsets: Range<Offset>

  package var description: String {
    "topic \(topic) partition \(index) offsets \(offsets.lowerBound) to \(offsets.upperBound.rawValue - 1)"
  }
}

extension [PartitionOffsets] {
  /// Lists the first `limit` ranges, and counts the others.
  package func summary(limit: Int) -> String {
    prefix(limit).map(\.description).joined(separator: ", ")
      + (count > limit ? " and \(count - limit) more ranges" : "")
  }
}

extension TopicTable {
  /// Names the ranges, sorts them and joins adjacent ones. Offsets before a partition's start and purged topics are left out.
  package func named(_ ranges: [(partition: PartitionNumber, offsets: Range<Offset>)]) -> [PartitionOffsets] {
    var named: [PartitionOffsets] = []
    for (number, all) in ranges.sorted(by: { ($0.0, $0.1.lowerBound) < ($1.0, $1.1.lowerBound) }) {
      guard let start = number == .log ? logStart : partition(number)?.startOffset, start < all.upperBound else {
        continue
      }
      let offsets = max(start, all.lowerBound)..<all.upperBound
      if let last = named.last, last.partition == number, last.offsets.upperBound >= offsets.lowerBound {
        named[named.count - 1].offsets = last.offsets.lowerBound..<max(last.offsets.upperBound, offsets.upperBound)
      } else {
        let owner = topic(of: number)
        named.append(
          PartitionOffsets(
            topic: owner?.name ?? .log, index: owner?.partitions.sortedIndex { $0 < number } ?? 0, partition: number,
            offsets: offsets))
      }
    }
    return named.sorted { ($0.topic, $0.index, $0.offsets.lowerBound) < ($1.topic, $1.index, $1.offsets.lowerBound) }
  }
}
