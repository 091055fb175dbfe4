package import Broker
import GroupProtocols
import LogFormat
import ProgLogAPI
package import RPCServer
import ReplicatedState
import SwiftProtobuf

/// `log.v2.Groups`: members of consumer groups. Served on the event loop that owns the log.
package struct GroupMemberService: Sendable {
  package static let name = "log.v2.Groups"

  let groups: Groups

  package init(groups: Groups) {
    self.groups = groups
  }

  package var methods: [RPCMethod] {
    [
      .unary("/\(Self.name)/Join", decoding: join), .unary("/\(Self.name)/FetchOffsets", decoding: fetchOffsets),
      .unary("/\(Self.name)/Heartbeat", decoding: heartbeat), .unary("/\(Self.name)/Commit", decoding: commit),
      .unary("/\(Self.name)/Leave", decoding: leave),
    ]
  }

  @Sendable private func join(_ request: Log_V2_JoinRequest, _ call: RPCCall) throws(RPCStatus) {
    guard !request.topics.isEmpty else { throw RPCStatus(.invalidArgument, "name at least one topic to read") }
    let rebalanceTimeout = Int32(clamping: request.rebalanceTimeoutMilliseconds)
    let subscription = ConsumerSubscription(
      member: request.member, topics: Set(request.topics),
      sessionTimeoutMilliseconds: Int32(clamping: request.sessionTimeoutMilliseconds),
      rebalanceTimeoutMilliseconds: rebalanceTimeout == 0 ? nil : rebalanceTimeout)
    try open(request.group, client: request.client, call) { group in
      group.join(subscription) { finish(call, $0.map(Log_V2_JoinResponse.init)) }
    }
  }

  @Sendable private func fetchOffsets(_ request: Log_V2_FetchOffsetsRequest, _ call: RPCCall) throws(RPCStatus) {
    if let status = RPCStatus(refusingGroupName: request.group) { throw status }
    groups.administer(for: call.caller) { admin in
      var response = Log_V2_FetchOffsetsResponse()
      do throws(BrokerError) {
        let offsets = try admin.offsets(of: request.group, requiresStable: true)
        for index in request.distinctPartitions {
          // Kafka's clients may commit a negative offset, which stands for none.
          response.offsets[index] = try offsets.offset(in: PartitionName(topic: request.topic, index: Int(index)))
            .flatMap { UInt64(exactly: $0.offset) }
        }
      } catch {
        guard case .coordinator(.unstableOffset) = error else { return fail(call, error) }
        response = .with { $0.isPending = true }
      }
      finish(call, .success(response))
    }
  }

  @Sendable private func heartbeat(_ request: Log_V2_HeartbeatRequest, _ call: RPCCall) throws(RPCStatus) {
    try open(request.group, call) { group in
      var response = Log_V2_HeartbeatResponse()
      response.state =
        switch group.heartbeat(of: GroupMember(id: request.member, instance: nil, generation: request.generation)) {
        case .stable: .stable
        case .rebalancing: .rebalancing
        case .fenced: .fenced
        }
      call.respond(with: response)
    }
  }

  @Sendable private func commit(_ request: Log_V2_CommitRequest, _ call: RPCCall) throws(RPCStatus) {
    let member = GroupMember(id: request.member, instance: nil, generation: request.generation)
    let topics = request.topics.map { topic in
      (topic.name, topic.id, Dictionary(uniqueKeysWithValues: topic.offsets.map { (Int($0.key), $0.value) }))
    }
    try open(request.group, call) { group throws(BrokerError) in
      try group.commit(topics: topics, as: member) {
        finish(call, $0.map { .failure($0) } ?? .success(Log_V2_CommitResponse()))
      }
    }
  }

  @Sendable private func leave(_ request: Log_V2_LeaveRequest, _ call: RPCCall) throws(RPCStatus) {
    try open(request.group, call) { group in
      group.leave(member: request.member)
      call.respond(with: Log_V2_LeaveResponse())
    }
  }

  /// Goes on with the group when this node coordinates it and the caller may use it, unless the call has ended meanwhile.
  private func open(
    _ name: String, client: String = "", _ call: RPCCall, _ next: @escaping (GroupHandle) throws(BrokerError) -> Void
  ) throws(RPCStatus) {
    if let status = RPCStatus(refusingGroupName: name) { throw status }
    groups.open(name, for: call.caller, clientID: client) { group in
      guard !call.isEnded else { return }
      do throws(BrokerError) { try next(group.get()) } catch { fail(call, error) }
    }
  }

  private func finish(_ call: RPCCall, _ result: Result<some SwiftProtobuf.Message, BrokerError>) {
    switch result {
    case .success(let response): if !call.isEnded { call.respond(with: response) }
    case .failure(let error): fail(call, error)
    }
  }

  private func fail(_ call: RPCCall, _ error: BrokerError) {
    if !call.isEnded { call.finish(RPCStatus(error)) }
  }
}

extension Log_V2_FetchOffsetsRequest {
  /// One partition stands for all that cannot exist, so that the caller's rights are still checked.
  fileprivate var distinctPartitions: Set<UInt32> {
    let end = topic.utf8.count > TopicName.maximumLength ? 0 : UInt32(TopicTable.maximumPartitionsOfTopic)
    return Set(partitions.lazy.map { min($0, end) })
  }
}

extension Log_V2_JoinResponse {
  fileprivate init(_ outcome: JoinOutcome) {
    self.init()
    switch outcome {
    case .again(let id): member = id
    case .joined(let joined, let topics):
      member = joined.id
      assignment.generation = joined.generation
      assignment.topics = topics.map { topic, partitions in
        .with {
          ($0.name, $0.id) = (topic.name.rawValue, "\(topic.listedID)")
          ($0.partitionCount, $0.partitions) = (UInt32(topic.partitions.count), partitions.map { UInt32($0) })
        }
      }
    }
  }
}
