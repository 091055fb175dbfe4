import LogFormat
package import ReplicatedState

/// The records that a recovery from one node keeps, or has kept.
package struct RecoveryStatus: Sendable {
  package struct Topic: Sendable {
    package var name: TopicName
    /// The offsets between the starts and the ends of its partitions.
    package var offsets: UInt64
    /// The sum of those ends.
    fileprivate var end: UInt64
    package var fromArchive: UInt64 = 0
  }

  package var isRunning = false
  package var hasArchive = false
  /// Why the archive may have entries that the node has not taken.
  package var archiveProblem: String?
  /// Those that have records. The ones that have got the most from the archive come first.
  package private(set) var topics: [Topic] = []

  /// - Parameter earlier: the status from before the archive was read.
  package init(_ state: DerivedState, logEnd: UInt64, earlier: RecoveryStatus? = nil) {
    topics = [Topic(name: .log, offsets: logEnd - min(logEnd, state.retainedFrom.rawValue), end: logEnd)]
    for topic in state.topics.topicsByName {
      let partitions = topic.partitions.compactMap(state.topics.partition)
      let end = partitions.reduce(0) { $0 &+ $1.nextOffset.rawValue }
      topics.append(
        Topic(name: topic.name, offsets: partitions.reduce(end) { $0 &- $1.startOffset.rawValue }, end: end))
    }
    topics.removeAll { $0.offsets == 0 }
    guard let earlier else { return }
    let ends = Dictionary(earlier.topics.map { ($0.name, $0.end) }) { $1 }
    for (position, topic) in topics.enumerated() {
      topics[position].fromArchive = min(topic.offsets, topic.end - min(topic.end, ends[topic.name] ?? 0))
    }
    topics.sort { $0.fromArchive > $1.fromArchive }
  }
}
