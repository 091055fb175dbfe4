import ProgLogClient

/// The offsets that the chosen partitions of a topic had at one moment.
struct PartitionExtents {
  let topic: String
  let ranges: [Int: Range<UInt64>]

  /// - Parameter partition: nil: all.
  init(of topic: String, _ all: [Range<UInt64>], only partition: UInt32?) throws(CommandFailure) {
    if let partition, partition >= all.count {
      throw CommandFailure("topic \(topic) has no partition \(partition): it has 0 to \(all.count - 1)")
    }
    self.topic = topic
    self.ranges = Dictionary(
      uniqueKeysWithValues: (partition.map { [Int($0)] } ?? Array(all.indices)).map { ($0, all[$0]) })
  }

  /// The offset of a position in each partition.
  func offsets(at position: ConsumePosition, _ client: ProgLogClient) async throws -> [Int: UInt64] {
    var offsets: [Int: UInt64] = [:]
    for (partition, range) in self.ranges {
      switch position {
      case .earliest: offsets[partition] = range.lowerBound
      case .latest: offsets[partition] = range.upperBound
      case .offset(let offset): offsets[partition] = offset
      case .time(let time) where self.topic == logTopic: offsets[partition] = try await client.offset(at: time)
      case .time(let time):
        offsets[partition] = try await client.offset(at: time, topic: self.topic, partition: partition)
      }
    }
    return offsets
  }
}
