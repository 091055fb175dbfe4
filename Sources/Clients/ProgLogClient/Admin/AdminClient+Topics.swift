import GRPCCore
import GRPCNIOTransportHTTP2Posix
import ProgLogAPI

/// Changes of topics. Only the leader makes them. Each can be repeated without harm, so a call that gets no answer
/// fails as one that may be made again.
extension AdminClient {
  typealias TopicStub = Proglog_Admin_V1_Topics.Client<HTTP2ClientTransport.Posix>

  /// Topics in the order of their names.
  ///
  /// - Parameters:
  ///   - names: only these; empty: all that the caller may see.
  ///   - withUsage: as ``ProgLogClient/topicsWithUsage(_:)``, with the figures of this node.
  package func topics(
    _ names: [String] = [], withUsage: Bool = false, at address: NodeAddress
  ) async throws -> [TopicDescription] {
    var request = Proglog_Admin_V1_ListTopicsRequest()
    request.withUsage = withUsage
    request.names = names
    let message = request
    return try await self.callTopics(address) { topics, options in
      try await topics.listTopics(message, options: options).topics.map { try TopicDescription($0) }
    }
  }

  /// Creates a topic. One that is already there with the same partitions, settings and owner is left as it is.
  package func createTopic(
    _ name: String, partitions: Int = 1, retention: TopicRetention = TopicRetention(), cleanup: TopicCleanup? = nil,
    owner: String? = nil,
    at address: NodeAddress
  ) async throws -> TopicDescription {
    var request = Proglog_Admin_V1_CreateTopicRequest()
    request.name = name
    request.partitions = UInt32(clamping: partitions)
    request.settings = retention.message
    if let cleanup { request.cleanup = cleanup.message }
    request.owner = owner ?? ""
    let message = request
    return try await self.callTopics(address) { topics, options in
      try TopicDescription(try await topics.createTopic(message, options: options).topic)
    }
  }

  /// Adds partitions, and changes settings.
  ///
  /// - Parameters:
  ///   - partitions: how many there are to be; `nil`: as they are.
  ///   - retention: in place of all settings; `nil`: as they are.
  ///   - owner: whose it is from now on; empty: nobody's; `nil`: as it is.
  ///   - previous: what `retention` and `cleanup` were made from. Only the settings that differ from it are changed.
  package func alterTopic(
    _ name: String, partitions: Int? = nil, retention: TopicRetention? = nil, cleanup: TopicCleanup? = nil,
    owner: String? = nil, from previous: TopicDescription? = nil, at address: NodeAddress
  ) async throws -> TopicDescription {
    var request = Proglog_Admin_V1_AlterTopicRequest()
    if let previous {
      (request.previousSettings, request.previousCleanup) = (previous.retention.message, previous.cleanup.message)
    }
    request.name = name
    request.partitions = UInt32(clamping: partitions ?? 0)
    if let retention { request.settings = retention.message }
    if let cleanup { request.cleanup = cleanup.message }
    if let owner { request.owner = owner }
    let message = request
    return try await self.callTopics(address) { topics, options in
      try TopicDescription(try await topics.alterTopic(message, options: options).topic)
    }
  }

  /// Changes settings by Kafka's names.
  package func setConfig(_ values: [String: String], ofTopic name: String, at address: NodeAddress) async throws {
    var request = Proglog_Admin_V1_SetTopicConfigRequest()
    (request.name, request.values) = (name, values)
    try await self.callTopics(address) { [request] in _ = try await $0.setTopicConfig(request, options: $1) }
  }

  /// Deletes a topic with its records.
  ///
  /// - Parameter id: only the topic that has it: another one may have been created under the name. `nil`: whichever is
  ///   there.
  /// - Returns: for how long it can be restored at most; zero: it cannot.
  @discardableResult
  package func deleteTopic(_ name: String, id: String? = nil, at address: NodeAddress) async throws -> Duration {
    var request = Proglog_Admin_V1_DeleteTopicRequest()
    request.name = name
    request.id = id ?? ""
    let message = request
    return try await self.callTopics(address) { topics, options in
      .milliseconds(try await topics.deleteTopic(message, options: options).remainingMilliseconds)
    }
  }

  /// Deletes the oldest records of partitions for good.
  ///
  /// - Parameter offsets: the first offset to keep, by partition.
  package func deleteRecords(
    of topic: TopicDescription, before offsets: [Int: UInt64], at address: NodeAddress
  ) async throws -> TopicDescription {
    var request = Proglog_Admin_V1_DeleteRecordsRequest()
    request.name = topic.name
    request.id = topic.id
    for (partition, offset) in offsets { request.before[UInt32(truncatingIfNeeded: partition)] = offset }
    return try await self.callTopics(address) { [request] in
      try TopicDescription(try await $0.deleteRecords(request, options: $1).topic)
    }
  }

  func callTopics<Result: Sendable>(
    _ address: NodeAddress, _ body: @escaping @Sendable (TopicStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.repeatable {
      try await self.connect(address, changes: false) { connection, options in
        try await body(TopicStub(wrapping: connection), options)
      }
    }
  }

  /// Makes a call that does no harm when it is made again: whatever may pass is told so.
  func repeatable<Result>(_ call: () async throws -> Result) async throws -> Result {
    do {
      return try await call()
    } catch AdminError.refused(var refusal) where refusal.code == "UNAVAILABLE" {
      refusal.mayPass = true
      throw AdminError.refused(refusal)
    } catch AdminError.outcomeUnknown(let address, let cause) {
      throw AdminError.failed(.unavailable(address: address, cause: cause))
    }
  }
}
