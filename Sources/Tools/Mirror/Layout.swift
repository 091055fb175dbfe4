import KafkaClient
import LogFormat
import ReplicatedState

/// Which partitions are copied from which broker. A value without I/O.
struct Layout: Equatable, Sendable {
  struct Partition: Equatable, Sendable {
    var name: KafkaPartition
    var topic: TopicID
    var sourceTopic: [UInt8]
  }

  /// The total size that all fetches of a copier ask for, which bounds its memory.
  private static let allFetchBytes = 12 << 20
  /// A server takes messages of 4 MiB.
  private static let fetchBytes = (64 << 10)...(3 << 20)

  private(set) var partitions: [Int32: [Partition]] = [:]

  init(_ topics: [TopicPair]) {
    for pair in topics where pair.problem == nil {
      guard let here = pair.here, !here.isPromoted, let there = pair.there else { continue }
      for (index, leader) in zip(here.partitions.indices, there.leaders) {
        guard let leader else { continue }
        partitions[leader, default: []].append(
          Partition(name: KafkaPartition(pair.name, Int32(index)), topic: here.id, sourceTopic: there.id))
      }
    }
  }

  func lanes(_ link: MirrorLink) -> [Lane] {
    let share = min(Self.allFetchBytes, link.options.bytesPerSecond ?? .max) / max(1, partitions.count)
    let bytes = min(max(share, Self.fetchBytes.lowerBound), Self.fetchBytes.upperBound)
    return partitions.sorted { $0.key < $1.key }.map { Lane(broker: $0, $1, fetchBytes: bytes, link) }
  }
}

/// A topic that a mirror selects, in both clusters. At least one has it.
struct TopicPair: Sendable {
  var name: String
  var there: KafkaClusterView.Topic?
  var here: MirrorView.Topic?

  /// By name.
  ///
  /// - Throws: if the source is another cluster than the one that was copied.
  static func all(in cluster: KafkaClusterView, _ view: MirrorView, _ options: MirrorOptions) throws -> [TopicPair] {
    let copied = options.topics.select(view.topics, by: \.name)
    if let other = copied.first(where: { $0.source.cluster != cluster.id }) {
      throw MirrorError(
        "topic \(other.name) was copied from \(other.source.address) (\(other.source.cluster)), and this source is "
          + "\(options.address) (\(cluster.id)): name the same source, or delete the topic here")
    }
    var pairs: [String: TopicPair] = [:]
    for topic in options.topics.select(cluster.topics.filter { !$0.isInternal }, by: \.name) {
      pairs[topic.name] = TopicPair(name: topic.name, there: topic)
    }
    for topic in copied {
      pairs[topic.name, default: TopicPair(name: topic.name)].here = topic
    }
    return pairs.values.sorted { $0.name < $1.name }
  }

  /// Why it cannot be copied on.
  var problem: String? {
    guard let here else { return nil }
    let remedy = "or keep it as it is with 'logctl mirror promote --force'"
    guard let there else {
      return "the source does not show the topic: if it exists, allow Describe on it; else delete it here, \(remedy)"
    }
    guard here.source.isTopic(TopicID(bytes: there.id)), there.leaders.count >= here.partitions.count else {
      return "the source's topic was deleted and created again: delete it here to copy the new one, \(remedy)"
    }
    return nil
  }
}
