package import KafkaProtocol
import LogFormat
package import NIOCore
import ReplicatedState

/// Members of the consumer protocol.
extension AssignedGroup {
  /// - Parameters:
  ///   - request: has passed ``refusal(of:version:)``, and names its member.
  ///   - matches: of the pattern that the member has after this request.
  package mutating func heartbeat(
    _ request: Request, client: String, host: String, matches: Set<String>, _ topics: GroupTopics, now: NIODeadline
  ) -> Request.Response {
    let (id, reported) = (request.member, request.owned.map { PartitionSet($0) })
    if let refusal = request.epoch == Request.joinEpoch ? admit(request) : check(request, reported) { return refusal }
    var response = Request.Response()
    (response.member, response.epoch) = (id, request.epoch)
    var member = members[id] ?? Member()
    guard request.epoch >= Request.joinEpoch else {
      (member.epoch, member.revoking) = (request.epoch, Grants())
      deadlines[id]?.release = nil
      if request.epoch == Request.pauseEpoch { update(id, to: member, now: now) } else { remove(id) }
      return response
    }
    let (before, subscribed) = (member.assigned, member.subscription)
    member.take(request, client: client, host: host, matches: matches)
    member.sessionTimeout = timing.sessionTimeout
    update(id, to: member, now: now)
    if subscribed.pattern == member.subscription.pattern, subscribed.matches != matches {
      awaitMatches(like: member.subscription, now: now)
    }
    assignIfNeeded(topics, now: now)
    // Clients send all fields when they join, and after any failure.
    let isFull =
      request.rebalanceTimeoutMilliseconds >= 0 && reported != nil
      && (request.topics ?? request.pattern.map { _ in [] }) != nil
    reconcile(id, reported: reported, isSettled: isFull, now: now)
    member = members[id] ?? member
    response.epoch = member.epoch
    let isWaiting = header.targetEpoch < header.epoch || !hasTarget(member, id)
    response.intervalMilliseconds = Int32(
      (isWaiting ? timing.waitingInterval : timing.heartbeatInterval).nanoseconds / 1_000_000)
    if isFull || member.assigned != before || reported.map({ $0 != member.assigned.partitions }) == true {
      response.assignment = member.assigned.partitions.asHeartbeatTopics
    }
    return response
  }

  /// A member that was fenced joins again under its ID, and keeps its partitions if it still has any here.
  private mutating func admit(_ request: Request) -> Request.Response? {
    if let known = members[request.member], known.instance != request.instance { remove(request.member) }
    guard let holder = member(withInstance: request.instance), holder != request.member else { return nil }
    // A static member of the classic protocol does not say when it stops.
    guard members[holder]?.epoch == Request.pauseEpoch || members[holder]?.classicProtocol != nil else {
      return .init(
        .unreleasedInstanceID, "member \(holder) has this instance ID: stop it, or wait for its session to end")
    }
    rename(holder, to: request.member)
    return nil
  }

  private func check(_ request: Request, _ reported: PartitionSet?) -> Request.Response? {
    if let holder = member(withInstance: request.instance), holder != request.member {
      return .init(.fencedInstanceID, "member \(holder) has taken over this instance ID")
    }
    guard let member = members[request.member], member.classicProtocol == nil,
      request.instance == nil || request.instance == member.instance
    else { return .init(.unknownMemberID, "the group has no such member: its session may have timed out") }
    guard request.epoch > Request.joinEpoch, request.epoch != member.epoch else { return nil }
    let hasMissedAnswer =
      request.epoch == member.previousEpoch && member.epoch > Request.joinEpoch
      && reported?.isSubset(of: member.owned) == true
    return hasMissedAnswer
      ? nil : .init(.fencedMemberEpoch, "the member's epoch is \(member.epoch), not \(request.epoch)")
  }

  /// Why no group would take the request; nil: it is well-formed.
  package static func refusal(of request: Request, version: Int16) -> Request.Response? {
    let isJoin = request.epoch == Request.joinEpoch
    let problems: [(Bool, String)] = [
      (request.group.allSatisfy(\.isWhitespace), "the group's name is empty"),
      (request.member.allSatisfy(\.isWhitespace) && (version >= 1 || !isJoin), "the member's ID is empty"),
      (request.instance?.isEmpty == true || request.rack?.isEmpty == true, "the instance ID or the rack is empty"),
      (request.epoch < Request.pauseEpoch, "the member's epoch is \(request.epoch)"),
      (request.epoch == Request.pauseEpoch && request.instance == nil, "only a static member can leave with epoch -2"),
      (isJoin && request.rebalanceTimeoutMilliseconds < 0, "a member that joins needs a rebalance timeout"),
      (isJoin && request.owned != [], "a member that joins must report an empty list of partitions"),
      (isJoin && request.topics == nil && request.pattern == nil, "a member that joins needs topics or a pattern"),
    ]
    if let (_, problem) = problems.first(where: \.0) { return .init(.invalidRequest, problem) }
    guard let assignor = request.assignor, !assignors.contains(assignor) else { return nil }
    return .init(.unsupportedAssignor, "set group.remote.assignor to \(assignors.joined(separator: " or "))")
  }

  /// Whether a client may commit offsets in these partitions. One that is no member may while there are none.
  ///
  /// A member's epoch rises without its doing, so an earlier one will do for partitions that it has had since then (KIP-1251).
  package func checkCommit(
    by claimed: GroupMember, in partitions: @autoclosure () -> PartitionSet
  ) -> KafkaErrorCode {
    if claimed.generation < 0, members.isEmpty { return .none }
    guard let member = members[claimed.id] else { return .unknownMemberID }
    guard claimed.generation != member.epoch || member.epoch < 0 else { return .none }
    guard member.classicProtocol == nil else { return .illegalGeneration }
    guard claimed.generation < member.epoch else { return .staleMemberEpoch }
    let held = member.assigned.partitions(since: claimed.generation)
      .union(member.revoking.partitions(since: claimed.generation))
    return partitions().isSubset(of: held) ? .none : .staleMemberEpoch
  }
}

extension AssignedGroup.Member {
  fileprivate mutating func take(_ request: AssignedGroup.Request, client: String, host: String, matches: Set<String>) {
    if request.epoch == AssignedGroup.Request.joinEpoch {
      (instance, classicProtocol) = (request.instance, nil)
      (self.client, self.host, subscription) = (client, host, AssignedGroup.Subscription())
    }
    rack = request.rack ?? rack
    if request.rebalanceTimeoutMilliseconds >= 0 {
      rebalanceTimeout = .milliseconds(Int64(request.rebalanceTimeoutMilliseconds))
    }
    if let topics = request.topics { subscription.topics = Set(topics.map(\.value)) }
    if let pattern = request.pattern { subscription.pattern = pattern.isEmpty ? nil : pattern }
    subscription.matches = matches
    subscription.assignor = request.assignor ?? subscription.assignor
  }
}
