import ProgLogAPI

#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

extension ProgLogClient {
  /// The cluster's topics, in the order of their names. The topic `log`, which every cluster has, is not among them.
  ///
  /// - Parameter names: only these, in their order; a name that does not exist is an error. If empty, all topics that
  ///   this client may see.
  /// - Throws: ``ProgLogError/server(_:)`` with the reason `UNKNOWN_TOPIC` if there is no topic of that name, and the
  ///   errors of every call.
  public func topics(_ names: [String] = []) async throws -> [TopicDescription] {
    try await self.listTopics(names, withUsage: false)
  }

  /// As ``topics(_:)``, with ``TopicDescription/keptBytes`` and ``TopicDescription/traffic``, and with the topic `log` first.
  ///
  /// The server measures its disk for this.
  ///
  /// - Throws: as ``topics(_:)``.
  public func topicsWithUsage(_ names: [String] = []) async throws -> [TopicDescription] {
    try await self.listTopics(names, withUsage: true)
  }

  private func listTopics(_ names: [String], withUsage: Bool) async throws -> [TopicDescription] {
    var request = Proglog_Admin_V1_ListTopicsRequest()
    request.names = names
    request.withUsage = withUsage
    let message = request
    return try await self.routed(.reader) { node, options in
      let answer = try await node.topicAdministration.listTopics(message, options: options)
      return try answer.topics.map { try TopicDescription($0) }
    }
  }

  /// The offsets in a partition, from the oldest record up to, but not including, the next one to be written.
  ///
  /// - Throws: the errors of every call.
  public func offsets(topic: String, partition: Int) async throws -> Range<UInt64> {
    try await self.find(.latest, in: .partition(TopicPartition(topic: topic, partition: partition))).extent
  }

  /// The same for all partitions of a topic, in order.
  ///
  /// - Throws: the errors of every call.
  public func offsets(topic: String) async throws -> [Range<UInt64>] {
    // Servers do not describe this one.
    if topic == TopicLayout.logName { return [try await self.offsets()] }
    return try await self.topics([topic]).first?.partitions.map(\.offsets) ?? []
  }

  /// The offset from which to read everything appended to a partition at `time` or later, according to the servers'
  /// clocks; the partition's end if nothing was appended since.
  ///
  /// - Throws: the errors of every call.
  public func offset(at time: Date, topic: String, partition: Int) async throws -> UInt64 {
    try await self.find(.time(time), in: .partition(TopicPartition(topic: topic, partition: partition))).offset
  }

  /// Asks for what the client needs to know of a topic.
  func topicLayout(_ topic: String) async throws -> TopicLayout {
    if topic == TopicLayout.logName { return .log }
    guard let found = try await self.topics([topic]).first, !found.partitions.isEmpty else {
      throw ProgLogError.protocolViolation("it described no topic when it was asked for \(topic)")
    }
    let layout = TopicLayout(id: found.id, partitions: found.partitions.count)
    self.catalog.learn(topic, layout)
    return layout
  }

  /// How many partitions a topic has for a producer. Asks the first time, and now and then beside the caller's work.
  package func partitionCount(of topic: String) async throws -> Int {
    guard let known = self.catalog.layout(of: topic) else {
      do { return try await self.topicLayout(topic).partitions } catch ProgLogError.server(let refusal) {
        // `logd --dev` creates the topic with its first record.
        guard let count = refusal.metadata["partitions_on_produce"].flatMap({ Int($0) }), count > 0 else {
          throw ProgLogError.server(refusal.forProducer)
        }
        return count
      }
    }
    if self.catalog.isDue(topic, after: self.configuration.refreshInterval) {
      _ = self.spawn { if await (try? self.topicLayout(topic)) == nil { self.catalog.learn(topic, nil) } }
    }
    return known.partitions
  }
}

extension ProgLogError.ServerError {
  /// A server describes a topic to a client with any right to it, and names `consume` when it refuses. A producer needs
  /// `produce`, which it therefore lacks too.
  fileprivate var forProducer: Self {
    guard self.reason == "PERMISSION_DENIED", self.metadata["action"] == "consume",
      let subject = self.metadata["subject"], let object = self.metadata["object"]
    else { return self }
    return Self(
      code: self.code, message: "\(subject) not permitted to produce to \(object)", reason: self.reason,
      metadata: self.metadata.merging(["action": "produce"]) { $1 })
  }
}
