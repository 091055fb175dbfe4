import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// A group is a ``ConsumerGroup`` or an ``AssignedGroup``. The first member of the consumer protocol makes it the second kind, and it stays
/// so until it has only classic members, or a classic member finds it empty.
extension GroupCoordinator {
  typealias Heartbeat = ConsumerGroupHeartbeatRequest

  /// nil: there is no such group, or it is a classic one.
  func assignedGroup(named name: String) -> AssignedGroup? {
    if assigned.has(name) { return assigned.groups[name] }
    return groups[name] == nil ? log.groups?.groups[name].flatMap { assigned.decode($0, named: name) } : nil
  }

  /// Whether requests of the classic protocol go to an ``AssignedGroup``.
  func hasAssignedMembers(_ name: String) -> Bool {
    assigned.has(name) && assigned.groups[name]?.members.isEmpty == false
  }

  func heartbeat(
    _ request: Heartbeat, matches: Set<String>, client: GroupClient, _ answer: @escaping (Heartbeat.Response) -> Void
  ) {
    var (request, name, client) = (request, request.group, shortened(client))
    let isJoin = request.epoch == Heartbeat.joinEpoch
    if request.member.isEmpty { request.member = "\(log.environment.randomTopicID())" }
    if !assigned.has(name) {
      if request.epoch < 0, group(named: name) == nil {
        return answer(.init(.groupNotFound, "there is no such group, so there is nothing to leave"))
      }
      guard isJoin else {
        return answer(.init(.unknownMemberID, "the group has no such member: its session may have timed out"))
      }
      do throws(KafkaErrorCode) { try convert(name) } catch {
        let reason =
          error == .groupNotFound
          ? "the group's members are no plain consumers: stop them first, or use another group"
          : "the group is rebalancing"
        return answer(.init(error, reason))
      }
    }
    if isJoin { noteOwner(client, of: name, isFirstMember: assigned.groups[name]?.members.isEmpty ?? true) }
    assigned.use(name, by: client) { group, topics in
      group.heartbeat(request, client: client.id, host: client.host, matches: matches, topics, now: now)
    } completion: { result in
      switch result {
      case .success(let response): answer(response)
      case .failure(let failure):
        let reason: String? = if case .overQuota(let refusal) = failure { refusal.description } else { nil }
        answer(.init(failure.code(isJoin: isJoin), reason))
      }
    }
  }

  private func convert(_ name: String) throws(KafkaErrorCode) {
    let group =
      if let stored = assignedGroup(named: name) { stored } else {
        try AssignedGroup(converting: group(named: name) ?? ConsumerGroup(), assigned.topics, now: now)
      }
    groups[name] = nil
    quota.noteChange(of: name)
    assigned.adopt(group, named: name)
  }

  /// Call it before a member of the classic protocol joins a group without members.
  func revertIfEmpty(_ name: String) {
    guard let empty = assignedGroup(named: name), empty.members.isEmpty else { return }
    assigned.remove(name)
    groups[name] = ConsumerGroup(
      generation: empty.header.epoch, protocolType: "", protocolName: "", leader: "", members: [])
  }

  func joinAssignedGroup(
    _ request: JoinGroupRequest, version: Int16, client: GroupClient, newID: String,
    _ answer: @escaping (JoinGroupRequest.Response) -> Void
  ) {
    let isNew = assigned.groups[request.group]?.members[request.member] == nil
    assigned.use(request.group, by: client) { group, topics in
      group.join(request, version: version, client: client.id, host: client.host, newID: newID, topics, now: now)
    } completion: { result in
      do throws(AssignedGroups.Failure) { answer(try result.get()) } catch {
        answer(.with { ($0.error, $0.member) = (error.code(isJoin: isNew), request.member) })
      }
    }
  }

  func syncAssignedGroup(_ request: SyncGroupRequest, _ answer: @escaping (SyncGroupRequest.Response) -> Void) {
    assigned.use(request.group) {
      $0.sync(request, $1, now: now)
    } completion: { result in
      answer((try? result.get()) ?? .with { $0.error = .coordinatorNotAvailable })
    }
  }

  /// For a heartbeat or a leave of the classic protocol. Their answers give no partition, so they need not wait for the log.
  func useAssignedGroup(_ name: String, _ body: (inout AssignedGroup, GroupTopics) -> KafkaErrorCode) -> KafkaErrorCode
  {
    var error = KafkaErrorCode.coordinatorNotAvailable
    assigned.use(name) {
      error = body(&$0, $1)
    } completion: { _ in
    }
    if error == .rebalanceInProgress { assigned.watch(name) }
    return error
  }
}
