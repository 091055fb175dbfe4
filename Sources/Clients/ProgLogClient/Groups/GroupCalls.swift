import GRPCCore
import ProgLogAPI
import SwiftProtobuf
import Synchronization

/// The calls of a group's member. Each goes to the leader, and is repeated while its failures may pass.
struct GroupCalls: Sendable {
  /// Between the signs of life that a member asks of the leader while it waits for the others to join.
  private static let probeInterval = Duration.seconds(1)
  /// Between questions for offsets that a transaction is about to move. Kafka's `retry.backoff.ms`.
  private static let pendingPause = Duration.milliseconds(100)

  let client: ProgLogClient
  let group: String

  /// Waits for the group's next generation, however long that takes, for as long as the leader answers.
  ///
  /// - Returns: no assignment if the member has to join again.
  func join(
    as member: String, topics: [String], _ configuration: GroupConfiguration
  ) async throws -> (member: String, assignment: GroupAssignment?) {
    var message = Log_V2_JoinRequest()
    (message.group, message.member, message.topics, message.client) = (
      self.group, member, topics, configuration.clientName
    )
    message.sessionTimeoutMilliseconds = UInt32(clamping: configuration.sessionTimeout.wholeMilliseconds)
    message.rebalanceTimeoutMilliseconds = UInt32(clamping: configuration.processingTimeout.wholeMilliseconds)
    let (request, wait) = (message, JoinWait())
    do {
      let response = try await self.call(isTimed: false) { node, options in
        try await withThrowingTaskGroup(of: Log_V2_JoinResponse.self) { group in
          group.addTask { try await node.members.join(request, options: options) }
          group.addTask { try await self.probe(node, wait) }
          defer { group.cancelAll() }
          guard let response = try await group.next() else { preconditionFailure("a group of two tasks has no result") }
          return response
        }
      }
      return (response.member, GroupAssignment(response))
    } catch let error as ProgLogError where wait.wasAnswered.load(ordering: .relaxed) {
      // Waiting has used up the time for finding another leader, so it begins anew.
      switch error {
      case .unreachable, .unavailable, .deadlineExceeded, .notLeader: return (member, nil)
      default: throw error
      }
    }
  }

  private final class JoinWait: Sendable {
    let wasAnswered = Atomic(false)
  }

  /// Throws when the node no longer answers as the leader: a call that waits cannot tell that from a slow rebalance.
  private func probe(_ node: Node, _ wait: JoinWait) async throws -> Log_V2_JoinResponse {
    // Without a member it changes nothing.
    let request = Log_V2_HeartbeatRequest.with { $0.group = self.group }
    let timeout = self.client.configuration.attemptTimeout
    while true {
      try await Task.sleep(for: Self.probeInterval)  // A hung leader sends nothing, so it is asked.
      _ = try await self.client.attempt(at: node, requested: nil, timeout: timeout) {
        try await node.link.within(timeout) { try await node.members.heartbeat(request) }
      }
      wait.wasAnswered.store(true, ordering: .relaxed)
    }
  }

  func heartbeat(_ assignment: GroupAssignment) async throws -> GroupMembership.GroupState {
    var request = Log_V2_HeartbeatRequest()
    (request.group, request.member, request.generation) = (self.group, assignment.member, assignment.generation)
    return switch try await self.call({ [request] in try await $0.members.heartbeat(request, options: $1) }).state {
    case .stable: .stable
    case .rebalancing: .rebalancing
    case .fenced: .fenced
    case let state: throw ProgLogError.protocolViolation("it answered a heartbeat with state \(state.rawValue)")
    }
  }

  /// - Returns: false if the member is fenced, and nothing was committed.
  func commit(_ offsets: GroupMembership.Offsets, _ assignment: GroupAssignment) async throws -> Bool {
    var request = Log_V2_CommitRequest()
    (request.group, request.member, request.generation) = (self.group, assignment.member, assignment.generation)
    let byTopic = Dictionary(grouping: offsets, by: \.key.topic)
    request.topics = assignment.topics.compactMap { topic in
      guard let offsets = byTopic[topic.name] else { return nil }
      var message = Log_V2_CommitRequest.Topic()
      (message.name, message.id) = (topic.name, topic.id)
      message.offsets = Dictionary(uniqueKeysWithValues: offsets.map { (UInt32($0.key.partition), $0.value) })
      return message
    }
    do {
      _ = try await self.call { [request] in try await $0.members.commit(request, options: $1) }
      return true
    } catch ProgLogError.server(let error) where error.reason == LogReason.memberFenced.rawValue {
      return false
    }
  }

  /// Waits while an open transaction of the partitions' last reader is about to move them.
  func offsets(in topic: GroupAssignment.Topic) async throws -> [Int: UInt64] {
    var request = Log_V2_FetchOffsetsRequest()
    (request.group, request.topic, request.partitions) = (self.group, topic.name, topic.partitions.map { UInt32($0) })
    while true {
      let response = try await self.call { [request] in try await $0.members.fetchOffsets(request, options: $1) }
      if !response.isPending { return Dictionary(uniqueKeysWithValues: response.offsets.map { (Int($0), $1) }) }
      try await Task.sleep(for: Self.pendingPause)  // The server does not announce a transaction's end.
    }
  }

  func leave(as member: String) async throws {
    var request = Log_V2_LeaveRequest()
    (request.group, request.member) = (self.group, member)
    _ = try await self.call { [request] in try await $0.members.leave(request, options: $1) }
  }

  private func call<Response: Sendable>(
    isTimed: Bool = true, _ call: @escaping @Sendable (Node, CallOptions) async throws -> Response
  ) async throws -> Response {
    try await self.client.routed(.leader, isTimed: isTimed, call)
  }
}
