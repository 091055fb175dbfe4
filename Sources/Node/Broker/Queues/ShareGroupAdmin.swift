package import GroupProtocols
package import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Shows queues as Kafka's tools know them: as groups with members and start offsets.
package struct ShareGroupAdmin {
  private let queues: Queues
  private let admin: GroupAdmin

  package init(_ queues: Queues, _ admin: GroupAdmin) { (self.queues, self.admin) = (queues, admin) }

  private var table: QueueTable { queues.log.committed(QueueTable.self) ?? QueueTable() }

  /// Returns nil if there is no such queue.
  private func members(of name: String) -> ShareGroup? {
    guard table[name]?.isQueue == true else { return nil }
    return queues.coordinator?.queues[ExactText(name)]?.members ?? ShareGroup()
  }

  private func check(_ name: String) throws(BrokerError) {
    try admin.check(name, .seeGroup)
    if name.isEmpty { throw .coordinator(.emptyGroupName) }
  }

  /// Lists the consumer groups and then the queues, by the rule of ``GroupAdmin/list(as:_:)``.
  package func listWithConsumerGroups(
    as request: LongRequest, _ completion: @escaping (Result<[GroupDescription], BrokerError>) -> Void
  ) {
    admin.list(as: request) { listed in
      guard case .success(let others) = listed, !table.groups.isEmpty else { return completion(listed) }
      let listsAll = queues.gate.allows(.monitorCluster, to: admin.caller)
      let snapshot = { table }
      request.compute(rows: table.groups.count, from: snapshot) { table -> [String] in
        table.names.sorted().map { $0.text }
      } then: { names in
        request.compactMap(names) { name -> GroupDescription? in
          guard listsAll || queues.gate.allows(.seeGroup, on: name, to: admin.caller) else { return nil }
          return members(of: name).map { GroupDescription($0, name: name) }
        } then: { found in
          if let unavailable = admin.unavailable { return completion(.failure(unavailable)) }
          completion(.success(others + found))
        }
      }
    }
  }

  /// The members of one queue. From any thread.
  package struct Members: Sendable {
    /// A row of ``LongRequest`` is about one member with one topic.
    private static let rowBytes = 512

    fileprivate let name: String
    fileprivate let group: ShareGroup
    fileprivate let gate: Gate
    fileprivate let caller: Caller

    package var rows: Int { group.byteCount / Self.rowBytes }

    package func describe() -> ShareGroupDescribeRequest.Group {
      let shown = group.description(named: name)
      return shown.unlessHidden(topics: shown.members.flatMap(\.assignment.topics), from: caller, by: gate)
    }
  }

  package func describe(_ name: String) throws(BrokerError) -> Members {
    try check(name)
    guard let group = members(of: name) else {
      throw .queue(.notFound(String(name.prefix(QueueTable.maximumNameBytes))))
    }
    return Members(name: name, group: group, gate: queues.gate, caller: admin.caller)
  }

  /// The progress of one queue, which need not exist. From any thread.
  package struct Offsets: Sendable {
    fileprivate let name: String
    fileprivate let snapshot: QueueSnapshot
    fileprivate let gate: Gate
    fileprivate let caller: Caller

    package var rows: Int { snapshot.table[name]?.partitions.count ?? 0 }

    /// Returns the partitions whose offsets the caller may see, by topic and in the order of their indices.
    package func partitions() -> [String: [QueueReport.Partition]] {
      Dictionary(grouping: snapshot.report(of: name)?.partitions ?? [], by: \.name.topic).filter {
        gate.allows(.seeOffsets, on: $0.key, to: caller)
      }
    }

    /// Returns the reason why the caller may not ask for a topic.
    package func refusal(of topic: String) -> BrokerError? {
      do throws(BrokerError) { try gate.permit(.seeOffsets, on: topic, to: caller) } catch { return error }
      return nil
    }
  }

  package func offsets(of name: String) throws(BrokerError) -> Offsets {
    try check(name)
    guard let snapshot = queues.snapshot(of: []) else { throw .coordinator(.loading(.notWritten(.notReady))) }
    return Offsets(name: name, snapshot: snapshot, gate: queues.gate, caller: admin.caller)
  }
}

extension Queues {
  /// Returns the committed settings of a group of any type, which need not exist. Confirm the leader's end first.
  package func settings(of name: String, shownTo caller: Caller) throws(BrokerError) -> GroupSettings {
    try groups.permit(name, to: caller, right: .seeGroupSettings)
    return settings(of: name)
  }

  /// The groups that have settings, as this node knows them. From any thread.
  package struct ConfiguredGroups: Sendable {
    fileprivate let table: QueueTable

    package var rows: Int { table.groups.count }
    /// The names, sorted, without a check of access.
    package var names: [String] {
      table.names.filter { table.groups[$0]?.settings.keys.allSatisfy(QueueNotes.isNote) == false }.sorted().map(\.text)
    }
  }

  package var configuredGroups: ConfiguredGroups {
    ConfiguredGroups(table: log.committed(QueueTable.self) ?? QueueTable())
  }
}
