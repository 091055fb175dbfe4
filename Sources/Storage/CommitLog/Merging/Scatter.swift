import LogFormat
import ReplicatedState

/// How much more it costs to read a segment from the disk than to read its records once they are sorted.
///
/// A cost is in bytes. A reader pays ``Log/Configuration/seekBytes`` for each batch, or reads the whole segment if that
/// is cheaper.
enum Scatter: Comparable {
  case none
  /// Some partition is slow to read by itself.
  case partitions
  /// Reading each topic once would cost several times as much as sorting.
  case topics

  /// The part of a segment that one partition has.
  struct Part {
    var bytes: UInt64
    var batchCount: UInt64
  }

  /// A reader is slow if it pays a quarter more than it would after sorting.
  private static let toleratedShare: UInt64 = 4
  /// Sorting is not worth it for less than a sixteenth of the segment, such as a record a second beside a busy topic.
  private static let leastGainShare: UInt64 = 16
  /// Sorting reads and writes every byte, so a gain of three times the segment is worth it even on a busy node.
  private static let largeGainFactor: UInt64 = 3

  /// - Parameter topics: the partitions of each topic.
  init(_ topics: some Collection<[Part]>, seekBytes: UInt64) {
    let total = topics.joined().reduce(0) { $0 + $1.bytes }
    func gain(_ parts: some Sequence<Part>) -> UInt64 {
      let (sorted, unsorted) = parts.reduce((UInt64(0), UInt64(0))) { costs, part in
        (costs.0 + part.bytes + seekBytes, costs.1 + part.bytes + part.batchCount * seekBytes)
      }
      let cost = min(unsorted, total)
      return cost > sorted + sorted / Self.toleratedShare ? cost - sorted : 0
    }
    if topics.reduce(0, { $0 + gain($1) }) > total * Self.largeGainFactor {
      self = .topics
    } else if topics.joined().reduce(0, { $0 + gain(CollectionOfOne($1)) }) > total / Self.leastGainShare {
      self = .partitions
    } else {
      self = .none
    }
  }
}

extension LogSurvey.Segment {
  /// - Parameter topics: as of the end of the segment.
  mutating func measureScatter(_ index: PartitionIndex, topics: TopicTable, seekBytes: Int) {
    let counts = index.batchCounts
    let entryCount = entries.upperBound.rawValue - entries.lowerBound.rawValue
    var parts: [TopicID?: [Scatter.Part]] = [:]
    for share in shares {
      // The index leaves out the topic `log`, which has at most one batch in each entry.
      let most = min(entryCount, run(of: share).storedOffsets)
      parts[topics.topic(of: share.partition)?.id, default: []].append(
        Scatter.Part(bytes: UInt64(share.bytes), batchCount: counts[share.partition].map(UInt64.init) ?? most))
    }
    scatter = Scatter(parts.values, seekBytes: UInt64(seekBytes))
  }
}
