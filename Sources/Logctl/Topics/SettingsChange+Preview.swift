import FoundationEssentials
import ProgLogAPI
import ProgLogClient

/// Asks the servers for the facts that narrow down a change's losses.
extension SettingsChange {
  /// In a compacted topic, a lookup by time may answer this much early.
  private static let compactedLookupError = Duration.seconds(60)

  /// Returns ``losses(given:)``. The right to change a topic includes none of these calls, so a failure only leaves
  /// a fact unknown.
  func preview(by leader: LeaderCall, _ configuration: ClientConfiguration) async -> [String] {
    var facts = Facts()
    guard !self.losses(given: facts).isEmpty else { return [] }
    let node = try? await leader { try await $0.files(at: $1) }
    if let node, node.hasDeletion {
      facts.cluster = TopicRetention(
        age: node.deletion.retentionAgeMs > 0 ? .milliseconds(node.deletion.retentionAgeMs) : nil,
        bytes: node.deletion.retentionBytes > 0 ? node.deletion.retentionBytes : nil)
    }
    if let age = self.shorterAge(cluster: facts.cluster) {
      // This machine's clock may be behind the servers'.
      let now = max(Duration.seconds(Date.now.timeIntervalSince1970), .microseconds(node?.clock ?? 0))
      let limit = now - age + (self.old.compacts ? Self.compactedLookupError : .zero)
      facts.youngFrom = try? await self.offsets(
        at: Date(timeIntervalSince1970: max(0, limit / .seconds(1))), configuration)
    }
    if self.new.followsQueues { facts.unfinishedFrom = try? await self.queueStarts(by: leader) }
    return self.losses(given: facts)
  }

  private func offsets(at time: Date, _ configuration: ClientConfiguration) async throws -> [UInt64] {
    try await ProgLogClient.withClient(configuration) { client in
      var offsets: [UInt64] = []
      for (number, partition) in self.topic.partitions.enumerated() {
        offsets.append(
          partition.offsets.isEmpty ? 0 : try await client.offset(at: time, topic: self.topic.name, partition: number))
      }
      return offsets
    }
  }

  /// The caller may not see every queue, so a partition without one has no bound.
  private func queueStarts(by leader: LeaderCall) async throws -> [UInt64] {
    var starts = self.topic.partitions.map(\.offsets.upperBound)
    for queue in try await leader({ try await $0.queues(at: $1) }) where queue.topics.contains(self.topic.name) {
      let partitions = try await leader { try await $0.describeQueue(queue.name, at: $1) }?.partitions ?? []
      for progress in partitions where progress.topic == self.topic.name && starts.indices ~= progress.partition {
        starts[progress.partition] = min(starts[progress.partition], progress.startOffset)
      }
    }
    return starts
  }
}
