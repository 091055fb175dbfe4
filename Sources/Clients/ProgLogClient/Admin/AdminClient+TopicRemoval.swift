import GRPCCore
import ProgLogAPI
import SwiftProtobuf

/// A server's words for what removes a topic's records.
package struct TopicRemoval: Sendable, Hashable, Encodable {
  package struct Record: Sendable, Hashable, Encodable {
    package var partition: Int
    package var offset: UInt64
    package var timestampMilliseconds: Int64
    /// A clause that says why the record is kept.
    package var reason: String
    /// Whether the server has left out partitions, which may have older records.
    package var isPartial: Bool

    private enum CodingKeys: String, CodingKey {
      case partition, offset, reason
      case timestampMilliseconds = "timestamp_milliseconds"
      case isPartial = "is_partial"
    }
  }

  package var sentence: String
  /// Kafka's names of the limits that have no effect now.
  package var unusedSettings: [String]
  /// It is nil if the topic is empty, or the caller may not see its offsets.
  package var oldest: Record?

  private enum CodingKeys: String, CodingKey {
    case sentence, oldest
    case unusedSettings = "unused_settings"
  }
}

extension AdminClient {
  package func removal(inTopic name: String, at address: NodeAddress) async throws -> TopicRemoval {
    try await self.callTopics(address) { topics, options in
      let response = try await topics.explainRetention(.with { $0.name = name }, options: options)
      let oldest = response.oldest
      let record = TopicRemoval.Record(
        partition: Int(oldest.partition), offset: oldest.offset, timestampMilliseconds: oldest.timestampMilliseconds,
        reason: oldest.reason, isPartial: oldest.isPartial)
      return TopicRemoval(
        sentence: response.removal, unusedSettings: response.unusedSettings, oldest: response.hasOldest ? record : nil)
    }
  }
}
