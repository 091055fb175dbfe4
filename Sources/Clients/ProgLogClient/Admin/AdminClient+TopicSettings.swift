import GRPCCore
import ProgLogAPI
import SwiftProtobuf

/// A setting of a topic by Kafka's name, with the value in effect.
package struct TopicSetting: Sendable, Hashable, Encodable {
  package enum Source: String, Sendable, Encodable { case topic, cluster, `default` }

  package var name: String
  package var value: String
  package var source: Source
  /// How the setting differs from Kafka's.
  package var note: String?
  /// False: the value is only kept for Kafka's tools.
  package var hasEffect: Bool

  private enum CodingKeys: String, CodingKey {
    case name, value, source, note
    case hasEffect = "has_effect"
  }
}

extension AdminClient {
  /// All settings of a topic, in the order of their names.
  package func settings(ofTopic name: String, at address: NodeAddress) async throws -> [TopicSetting] {
    try await self.callTopics(address) { topics, options in
      try await topics.describeTopicConfig(.with { $0.name = name }, options: options).settings.map {
        TopicSetting(
          name: $0.name, value: $0.value,
          source: $0.source == .topic ? .topic : $0.source == .cluster ? .cluster : .default,
          note: $0.note.isEmpty ? nil : $0.note, hasEffect: $0.effective)
      }
    }
  }

  /// Gives settings their default, or the cluster's value, again.
  package func resetConfig(_ names: [String], ofTopic name: String, at address: NodeAddress) async throws {
    var request = Proglog_Admin_V1_ResetTopicConfigRequest()
    request.name = name
    request.settings = names
    try await self.callTopics(address) { [request] in
      _ = try await $0.resetTopicConfig(request, options: $1)
    }
  }
}
