import GRPCCore
package import ProgLogAPI
import SwiftProtobuf

/// A topic that was deleted and can still be restored.
package typealias DeletedTopic = Proglog_Admin_V1_DeletedTopic

/// Each call can be repeated without harm.
extension AdminClient {
  /// By name, and the newest of a name first.
  package func deletedTopics(at address: NodeAddress) async throws -> [DeletedTopic] {
    try await self.callTopics(address) { try await $0.listDeletedTopics(.init(), options: $1).topics }
  }

  /// Restores a deleted topic with its records and the offsets of its groups.
  ///
  /// - Parameter newName: `nil`: the one that it had.
  package func undeleteTopic(
    _ name: String, id: String, as newName: String? = nil, at address: NodeAddress
  ) async throws -> TopicDescription {
    let request = Proglog_Admin_V1_UndeleteTopicRequest.with {
      ($0.name, $0.id, $0.newName) = (name, id, newName ?? "")
    }
    return try await self.callTopics(address) {
      try TopicDescription(try await $0.undeleteTopic(request, options: $1).topic)
    }
  }

  /// Deletes a topic, or one that was deleted already, so that it cannot be restored.
  package func purgeTopic(_ name: String, id: String, at address: NodeAddress) async throws {
    let request = Proglog_Admin_V1_PurgeTopicRequest.with { ($0.name, $0.id) = (name, id) }
    _ = try await self.callTopics(address) { try await $0.purgeTopic(request, options: $1) }
  }
}
