import GRPCCore
import GRPCNIOTransportHTTP2Posix
import ProgLogAPI
import SwiftProtobuf

/// Queues, for programs that find the leader themselves. Each call can be repeated without harm.
extension AdminClient {
  private typealias QueueStub = Proglog_Admin_V1_Queues.Client<HTTP2ClientTransport.Posix>

  /// The queues without partitions.
  package func queues(at address: NodeAddress) async throws -> [QueueDescription] {
    try await self.callQueues(address) { queues, options in
      try await queues.listQueues(.init(), options: options).queues.map { QueueDescription($0) }
    }
  }

  /// Returns nil if there is no such queue.
  package func describeQueue(_ name: String, at address: NodeAddress) async throws -> QueueDescription? {
    let request = Proglog_Admin_V1_DescribeQueueRequest.with { $0.name = name }
    do {
      return try await self.callQueues(address) {
        QueueDescription(try await $0.describeQueue(request, options: $1).queue)
      }
    } catch AdminError.refused(let refusal) where refusal.code == "NOT_FOUND" { return nil }
  }

  /// Creates a queue, or adds the topics and the settings to the one that exists.
  ///
  /// - Parameter settings: nil returns one to its default.
  package func createQueue(
    _ name: String, topics: [String], settings: [String: String?], at address: NodeAddress
  ) async throws {
    let request = Proglog_Admin_V1_CreateQueueRequest(name, topics: topics, settings: settings)
    _ = try await self.callQueues(address) { try await $0.createQueue(request, options: $1) }
  }

  package func alterSettings(_ settings: [String: String?], ofGroup name: String, at address: NodeAddress) async throws
  {
    let request = Proglog_Admin_V1_AlterGroupSettingsRequest(name, settings: settings)
    _ = try await self.callQueues(address) { try await $0.alterGroupSettings(request, options: $1) }
  }

  package func removeTopics(_ topics: [String], fromQueue name: String, at address: NodeAddress) async throws {
    let request = Proglog_Admin_V1_RemoveTopicsRequest.with { ($0.name, $0.topics) = (name, topics) }
    _ = try await self.callQueues(address) { try await $0.removeTopics(request, options: $1) }
  }

  /// Deletes a queue and its settings, if it exists.
  package func deleteQueue(_ name: String, at address: NodeAddress) async throws {
    let request = Proglog_Admin_V1_DeleteQueueRequest.with { $0.name = name }
    do {
      _ = try await self.callQueues(address) { try await $0.deleteQueue(request, options: $1) }
    } catch AdminError.refused(let refusal) where refusal.code == "NOT_FOUND" {
      // A call whose answer was lost may have deleted it.
    }
  }

  private func callQueues<Result: Sendable>(
    _ address: NodeAddress, _ body: @escaping @Sendable (QueueStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.repeatable {
      try await self.connect(address, changes: false) { connection, options in
        try await body(QueueStub(wrapping: connection), options)
      }
    }
  }
}
