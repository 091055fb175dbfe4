import Authorization
import CommitLog
import KafkaProtocol
import Logging
import NIOCore
import ProgLogAPI
import RPCServer
import Raft
import SwiftProtobuf

/// `proglog.admin.v1.Groups`: the groups of Kafka's clients, for `logctl` and the client library. Served on the event loop that owns the log.
struct GroupService: Sendable {
  static let name = "proglog.admin.v1.Groups"

  let replica: Replica
  let coordinator: NIOLoopBound<GroupCoordinator>
  let access: TopicAccess
  let addresses: ClientAddresses
  let logger: Logger

  var methods: [RPCMethod] {
    [unary("ListGroups", list), unary("CommitOffsets", commit), unary("DeleteGroup", delete)]
  }

  /// A method that the leader answers, once it knows all groups.
  private func unary<Request: SwiftProtobuf.Message>(
    _ method: String, _ answer: @escaping @Sendable (Request, RPCCall) throws(RPCStatus) -> Void
  ) -> RPCMethod {
    .unary(
      "/\(Self.name)/\(method)",
      decoding: { (request: Request, call) in
        coordinator.value.confirm { error in
          guard !call.isEnded else { return }
          guard error == .none else { return call.finish(status(of: replica.refusalToProduce ?? .notReady, call)) }
          do throws(RPCStatus) { try answer(request, call) } catch { call.finish(error) }
        }
      })
  }

  private func status(of error: ProduceError, _ call: RPCCall) -> RPCStatus {
    RPCStatus(error.addressed(by: addresses, for: call.authority))
  }

  @Sendable private func list(_ request: Proglog_Admin_V1_ListGroupsRequest, _ call: RPCCall) throws(RPCStatus) {
    if request.hasName { try authorize(request.name, call) }
    let names =
      request.hasName
      ? [request.name] : coordinator.value.names.filter { access.permits([.consume], on: $0, as: .group, to: call) }
    call.respond(with: Proglog_Admin_V1_ListGroupsResponse.with { $0.groups = names.compactMap { describe($0, call) } })
  }

  private func describe(_ name: String, _ call: RPCCall) -> Proglog_Admin_V1_Group? {
    guard let group = coordinator.value.group(named: name) else { return nil }
    var message = Proglog_Admin_V1_Group()
    (message.name, message.state) = (name, group.state)
    message.members = group.members.map { member in
      .with { ($0.id, $0.client, $0.host) = (member.id, member.client, String(member.host.trimmingPrefix("/"))) }
    }
    let places = replica.groups?.groups[name]?.offsets ?? [:]
    for (topic, partitions) in replica.topics?.names(of: places.keys) ?? []
    where access.permits([.consume], on: topic.rawValue, to: call) {
      for (index, number) in partitions {
        guard let offset = places[number].flatMap({ UInt64(exactly: $0.offset) }),
          let extent = number == .log ? replica.extent : replica.extent(of: number, .readCommitted)
        else { continue }
        message.offsets.append(
          .with {
            ($0.topic, $0.partition, $0.offset) = (topic.rawValue, UInt32(index), offset)
            ($0.startOffset, $0.endOffset) = (extent.start.rawValue, extent.end.rawValue)
          })
      }
    }
    return message
  }

  @Sendable private func commit(_ request: Proglog_Admin_V1_CommitOffsetsRequest, _ call: RPCCall) throws(RPCStatus) {
    try authorizeChange(of: request.group, call)
    if let refusal = access.refusal(of: .consume, on: request.topic, to: call) { throw refusal }
    var places: [PartitionNumber: CommittedOffset] = [:]
    for (index, offset) in request.offsets {
      guard let number = replica.topics?.number(of: Int(index), in: request.topic) else {
        throw RPCStatus(
          .notFound, "there is no partition \(index) of a topic \"\(try TopicName(field: request.topic))\"")
      }
      guard let offset = Int64(exactly: offset) else {
        throw RPCStatus(.invalidArgument, "offset \(offset) is beyond 2^63 - 1")
      }
      places[number] = CommittedOffset(offset: offset)
    }
    let client = GroupClient(
      user: (call.peer.identity as? Principal)?.identity.subject.text, host: call.peer.remoteAddress?.ipAddress ?? "")
    if let refusal = coordinator.value.admit(places, of: request.group, by: client) {
      throw RPCStatus(.resourceExhausted, refusal.description, details: [RPCStatus.errorInfo("GROUPS_FULL")])
    }
    replica.change(.offsets(places), of: request.group) { result in
      guard !call.isEnded else { return }
      switch result {
      case .success: call.respond(with: Proglog_Admin_V1_CommitOffsetsResponse())
      case .failure(let error): call.finish(status(of: error, call))
      }
    }
  }

  @Sendable private func delete(_ request: Proglog_Admin_V1_DeleteGroupRequest, _ call: RPCCall) throws(RPCStatus) {
    try authorizeChange(of: request.name, call)
    coordinator.value.delete(request.name) { result in
      AdministrationLog(logger: logger).finish(
        call, "delete group \(request.name)",
        result.map { _ in Proglog_Admin_V1_DeleteGroupResponse() }.mapError {
          if case .notWritten(let error) = $0 { status(of: error, call) } else { RPCStatus(BrokerError($0)) }
        })
    }
  }

  private func authorize(_ group: String, _ call: RPCCall) throws(RPCStatus) {
    // What Kafka's protocol can name.
    guard 1...Int(Int16.max) ~= group.utf8.count else {
      throw RPCStatus(.invalidArgument, "the group's name has \(group.utf8.count) bytes; use 1 to \(Int16.max)")
    }
    if let refusal = access.refusal(of: .consume, on: group, as: .group, to: call) { throw refusal }
  }

  private func authorizeChange(of group: String, _ call: RPCCall) throws(RPCStatus) {
    try authorize(group, call)
    guard coordinator.value.group(named: group)?.members.isEmpty == false else { return }
    throw RPCStatus(
      .failedPrecondition, "the group has active members, which would undo this: stop them first",
      details: [RPCStatus.errorInfo("GROUP_NOT_EMPTY")])
  }
}
