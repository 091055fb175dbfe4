import GRPCCore
import ProgLogAPI
import SwiftProtobuf

/// Creates, describes and deletes queues.
extension ProgLogClient {
  /// Creates a queue, or adds the topics and the settings to the one that exists.
  ///
  /// Unless `settings` say otherwise, a new queue starts at the earliest record, skips aborted records, and waits 1 second
  /// before the first retry. Jobs that fail for good go to the topic `NAME.dead`, which this client must be able to create or write to.
  ///
  /// - Parameters:
  ///   - name: shared with consumer groups, so none of them may have it.
  ///   - topics: at least one. They must exist.
  ///   - settings: by name, such as `share.record.lock.duration.ms`; `nil` returns one to its default.
  /// - Throws: the errors of every call.
  public func createQueue(_ name: String, topics: [String], settings: [String: String?] = [:]) async throws {
    _ = try await self.createQueueWithWarning(name, topics: topics, settings: settings)
  }

  /// - Returns: the server's warning, which is usually empty.
  package func createQueueWithWarning(
    _ name: String, topics: [String], settings: [String: String?]
  ) async throws -> String {
    let request = Proglog_Admin_V1_CreateQueueRequest(name, topics: topics, settings: settings)
    return try await self.callQueues { try await $0.queueAdministration.createQueue(request, options: $1) }.warning
  }

  /// The queues that this client may see, in the order of their names, without their partitions.
  ///
  /// - Throws: the errors of every call.
  public func queues() async throws -> [QueueDescription] {
    let answer = try await self.callQueues { try await $0.queueAdministration.listQueues(.init(), options: $1) }
    return answer.queues.map { QueueDescription($0) }
  }

  /// A queue with its partitions.
  ///
  /// - Throws: ``ProgLogError/server(_:)`` with the reason `QUEUE_NOT_FOUND`, and the errors of every call.
  public func describeQueue(_ name: String) async throws -> QueueDescription {
    let request = Proglog_Admin_V1_DescribeQueueRequest.with { $0.name = name }
    let answer = try await self.callQueues { try await $0.queueAdministration.describeQueue(request, options: $1) }
    return QueueDescription(answer.queue)
  }

  /// Returns nil if there is no such queue.
  package func findQueue(_ name: String) async throws -> QueueDescription? {
    do {
      return try await self.describeQueue(name)
    } catch ProgLogError.server(let refusal) where refusal.reason == LogReason.queueNotFound.rawValue { return nil }
  }

  /// Deletes a queue and its settings, if it exists. Its topics stay, and a new queue of its name skips its finished jobs.
  ///
  /// - Throws: ``ProgLogError/server(_:)`` with the reason `QUEUE_HAS_WORKERS`, and the errors of every call.
  public func deleteQueue(_ name: String) async throws {
    let request = Proglog_Admin_V1_DeleteQueueRequest.with { $0.name = name }
    do {
      _ = try await self.callQueues { try await $0.queueAdministration.deleteQueue(request, options: $1) }
    } catch ProgLogError.server(let refusal) where refusal.reason == LogReason.queueNotFound.rawValue {
      // An attempt whose answer was lost may have deleted it.
    }
  }

  package func resetQueue(_ name: String, to starts: [GroupPosition]) async throws {
    var request = Proglog_Admin_V1_ResetQueueRequest()
    request.name = name
    request.starts = starts.map { start in
      .with { ($0.topic, $0.partition, $0.offset) = (start.topic, UInt32(clamping: start.partition), start.offset) }
    }
    _ = try await self.callQueues { [request] in try await $0.queueAdministration.resetQueue(request, options: $1) }
  }

  package func removeTopics(_ topics: [String], fromQueue name: String) async throws {
    let request = Proglog_Admin_V1_RemoveTopicsRequest.with { ($0.name, $0.topics) = (name, topics) }
    _ = try await self.callQueues { try await $0.queueAdministration.removeTopics(request, options: $1) }
  }

  /// All settings of a group of any type, which need not exist.
  package func settings(ofGroup name: String) async throws -> [(name: String, value: String, isSet: Bool)] {
    let request = Proglog_Admin_V1_GetGroupSettingsRequest.with { $0.group = name }
    let answer = try await self.callQueues { try await $0.queueAdministration.getGroupSettings(request, options: $1) }
    return answer.settings.map { ($0.name, $0.value, $0.isSet) }
  }

  /// - Parameter settings: nil returns one to its default.
  package func alterSettings(
    _ settings: [String: String?], ofGroup name: String, onlyValidates: Bool = false
  ) async throws {
    var request = Proglog_Admin_V1_AlterGroupSettingsRequest(name, settings: settings)
    request.validateOnly = onlyValidates
    _ = try await self.callQueues { [request] in
      try await $0.queueAdministration.alterGroupSettings(request, options: $1)
    }
  }

  /// Calls the leader. Each call of a queue can be repeated without harm.
  func callQueues<Result: Sendable>(
    wait: Duration = .zero, onLostAnswer: () -> Void = {},
    _ call: @escaping @Sendable (Node, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.routed(.leader, wait: wait, onLostAnswer: onLostAnswer, call)
  }
}

extension Proglog_Admin_V1_CreateQueueRequest {
  init(_ name: String, topics: [String], settings: [String: String?]) {
    self.init()
    (self.name, self.topics) = (name, topics)
    (self.settings, self.resetSettings) = settings.valuesAndResets
  }
}

extension Proglog_Admin_V1_AlterGroupSettingsRequest {
  init(_ group: String, settings: [String: String?]) {
    self.init()
    self.group = group
    (self.settings, self.resetSettings) = settings.valuesAndResets
  }
}

extension [String: String?] {
  fileprivate var valuesAndResets: ([String: String], [String]) {
    (self.compactMapValues { $0 }, self.filter { $0.value == nil }.keys.sorted())
  }
}
