import KafkaProtocol
import ProgLogClient

/// Tells the user that skipping jobs frees no space in a topic that follows its queues.
enum SkippedJobs {
  static func warn(in topic: String) {
    Terminal.complain(
      "skipped records stay in topic \(topic) until another queue finishes them or you remove them with "
        + "'logctl topics trim'")
  }

  static func warn(in topics: [String], _ connection: ConnectionOptions) async {
    try? await connection.withServers { servers in
      for topic in await connection.leader(among: servers).topicsFollowingQueues(among: topics) { warn(in: topic) }
    }
  }
}

extension LeaderCall {
  /// Leaves out the topics whose settings the user may not see.
  func topicsFollowingQueues(among topics: [String]) async -> [String] {
    var following: [String] = []
    for topic in Set(topics).sorted() {
      let found = try? await self { try await $0.topics([topic], at: $1) }
      if found?.first?.config?[TopicConfig.Name.followsQueues] == "true" { following.append(topic) }
    }
    return following
  }
}
