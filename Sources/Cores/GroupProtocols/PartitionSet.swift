import KafkaProtocol
import LogFormat
import ReplicatedState

/// A set of partitions, as the sorted indices of each topic.
///
/// A partition takes four bytes, as it does in the log, so the limit of the groups' table bounds the leader's memory too. A `Set`
/// takes ten times as much, and hashes each of up to 65,536 partitions whenever a member changes.
package struct PartitionSet: Equatable, ExpressibleByArrayLiteral {
  /// No array is empty.
  private(set) var indices: [TopicID: [Int32]] = [:]

  package init(arrayLiteral partitions: AssignedPartition...) { self.init(partitions: partitions) }

  /// Topics and indices may repeat, and have any order.
  init(byTopic topics: some Sequence<(TopicID, [Int32])>) {
    for (topic, added) in topics where !added.isEmpty { indices[topic, default: []] += added }
    indices = indices.mapValues { zip($0, $0.dropFirst()).allSatisfy(<) ? $0 : Self.sortedOnce($0) }
  }

  init(partitions: [AssignedPartition]) {
    var runs: [(TopicID, [Int32])] = []
    for partition in partitions {
      if runs.last?.0 != partition.topic { runs.append((partition.topic, [])) }
      runs[runs.count - 1].1.append(partition.index)
    }
    self.init(byTopic: runs)
  }

  init(_ topics: [ConsumerGroupHeartbeatRequest.Topic]) {
    self.init(byTopic: topics.lazy.map { (TopicID($0.id), $0.partitions.map { $0.value }) })
  }

  var isEmpty: Bool { indices.isEmpty }
  var count: Int { indices.values.reduce(0) { $0 + $1.count } }

  /// The topics are in order.
  var byTopic: [(topic: TopicID, indices: [Int32])] { indices.map { ($0, $1) }.sorted { $0.topic < $1.topic } }

  var asHeartbeatTopics: [ConsumerGroupHeartbeatRequest.Topic] {
    byTopic.map { topic, indices in .with { ($0.id, $0.partitions) = (KafkaID(topic), indices.map { Number($0) }) } }
  }

  func isSubset(of other: Self) -> Bool { subtracting(other).isEmpty }
  func isDisjoint(with other: Self) -> Bool { intersection(other).isEmpty }

  // These two take time by the topics of `self`, and the next two by those of `other`: a member is small beside its group.

  func subtracting(_ other: Self) -> Self { filtered(by: other, keepsCommon: false) }
  func intersection(_ other: Self) -> Self { filtered(by: other, keepsCommon: true) }

  mutating func formUnion(_ other: Self) {
    for (topic, added) in other.indices { indices[topic] = indices[topic].map { Self.sortedOnce($0 + added) } ?? added }
  }

  mutating func subtract(_ other: Self) {
    for (topic, removed) in other.indices {
      indices[topic] = indices[topic].flatMap { Self.filter($0, by: removed, keepsCommon: false) }
    }
  }

  func union(_ other: Self) -> Self {
    var result = self
    result.formUnion(other)
    return result
  }

  private func filtered(by other: Self, keepsCommon: Bool) -> Self {
    var result = Self()
    for (topic, own) in indices {
      result.indices[topic] = Self.filter(own, by: other.indices[topic] ?? [], keepsCommon: keepsCommon)
    }
    return result
  }

  /// - Returns: nil if nothing is left.
  private static func filter(_ own: [Int32], by other: [Int32], keepsCommon: Bool) -> [Int32]? {
    if other.isEmpty { return keepsCommon ? nil : own }
    if own == other { return keepsCommon ? own : nil }
    var position = 0
    let kept = own.filter { index in
      while position < other.count, other[position] < index { position += 1 }
      return (position < other.count && other[position] == index) == keepsCommon
    }
    return kept.isEmpty ? nil : kept
  }

  /// The standard library's sort merges sorted runs in linear time.
  private static func sortedOnce(_ indices: [Int32]) -> [Int32] {
    var last: Int32?
    return indices.sorted().filter { exchange(&last, with: $0) != $0 }
  }
}
