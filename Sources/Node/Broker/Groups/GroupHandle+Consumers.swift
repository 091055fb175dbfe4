import Authorization
package import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
package import ReplicatedState

/// A consumer that wants to be in a group, and leaves Kafka's protocol to the broker.
package struct ConsumerSubscription: Sendable {
  /// Empty: it has no ID yet.
  var member: String
  var topics: Set<String>
  var sessionTimeoutMilliseconds: Int32
  /// nil: the session timeout.
  var rebalanceTimeoutMilliseconds: Int32?

  package init(
    member: String, topics: Set<String>, sessionTimeoutMilliseconds: Int32, rebalanceTimeoutMilliseconds: Int32?
  ) {
    (self.member, self.topics) = (member, topics)
    self.sessionTimeoutMilliseconds = sessionTimeoutMilliseconds
    self.rebalanceTimeoutMilliseconds = rebalanceTimeoutMilliseconds
  }
}

package enum JoinOutcome: Sendable {
  /// The consumer is to join again at once, with this ID.
  case again(member: String)
  /// With all its topics, by name.
  case joined(GroupMember, [(topic: CatalogTopic, partitions: [Int])])
}

package enum HeartbeatOutcome: Sendable {
  case stable
  /// The member can still commit, and has to join again.
  case rebalancing
  /// Its generation is over, or it was removed.
  case fenced
}

/// Members that do not speak Kafka's protocol. The broker does for them what Kafka's client library does: it joins and syncs, and
/// assigns partitions if the member leads its group. So the coordinator knows only one kind of member.
extension GroupHandle {
  /// From this version of JoinGroup on, a new member first gets its ID.
  private static let joinVersion: Int16 = 4

  package typealias JoinCompletion = (Result<JoinOutcome, BrokerError>) -> Void

  /// Calls `completion` when the group's next generation is in the log.
  package func join(_ subscription: ConsumerSubscription, _ completion: @escaping JoinCompletion) {
    do throws(BrokerError) { try check(subscription.topics) } catch { return completion(.failure(error)) }
    let request = JoinGroupRequest.with {
      ($0.group, $0.member, $0.protocolType) = (name, subscription.member, ConsumerProtocol.type)
      $0.sessionTimeoutMilliseconds = subscription.sessionTimeoutMilliseconds
      $0.rebalanceTimeoutMilliseconds = subscription.rebalanceTimeoutMilliseconds ?? -1
      $0.protocols = [
        GroupProtocol(RangeAssignor.name, metadata: ConsumerProtocol.subscription(to: subscription.topics))
      ]
    }
    join(request, version: Self.joinVersion) { joined in
      guard joined.error == .none else { return completion(outcome(of: joined.error, member: joined.member)) }
      // In a later turn: the coordinator is still answering the other members.
      groups.log.environment.eventLoop.assumeIsolated().execute {
        groups.open(name, for: caller, clientID: clientID) { opened in
          switch opened {
          case .success(let group): group.sync(after: joined, subscription.topics, completion)
          case .failure(let error): completion(.failure(error))
          }
        }
      }
    }
  }

  private func check(_ topics: Set<String>) throws(BrokerError) {
    for topic in topics.sorted() {
      try groups.gate.permit(.readTopic, on: topic, to: caller)
      if groups.catalog.lookUp(topic) != nil { continue }
      // The coordinator is the leader, so it knows all topics.
      let parsed: TopicName
      do throws(TopicNameError) { parsed = try TopicName(topic) } catch { throw .invalidName(error) }
      do throws(TopicRefusal) { _ = try (groups.catalog.table ?? TopicTable()).requestedTopic(named: parsed) } catch {
        throw groups.gate.tailor(.topic(error), to: caller)
      }
    }
  }

  private func sync(
    after joined: JoinGroupRequest.Response, _ topics: Set<String>, _ completion: @escaping JoinCompletion
  ) {
    let request = SyncGroupRequest.with {
      ($0.group, $0.member, $0.generation) = (name, joined.member, joined.generation)
      // Only the leader is told the members.
      $0.assignments = assign(joined.members)
    }
    sync(request) { synced in
      guard synced.error == .none else { return completion(outcome(of: synced.error, member: joined.member)) }
      let assignment = ConsumerProtocol.assignment(in: synced.assignment)
      // A Kafka client may have made the assignment, so it is not trusted to name only what exists and was asked for.
      let found = topics.sorted().compactMap(groups.catalog.lookUp).map { topic in
        (topic, assignment[topic.name.rawValue, default: []].filter(topic.partitions.indices.contains))
      }
      // The next attempt says which topic was deleted meanwhile.
      guard found.count == topics.count else { return completion(.success(.again(member: joined.member))) }
      completion(.success(.joined(GroupMember(id: joined.member, instance: nil, generation: joined.generation), found)))
    }
  }

  /// As with a Kafka client, a topic that the leader may not see is assigned to nobody.
  private func assign(_ members: [JoinGroupRequest.Member]) -> [SyncGroupRequest.Assignment] {
    let subscribers = members.map {
      RangeAssignor.Subscriber(
        id: $0.id, instance: $0.instance, topics: ConsumerProtocol.topics(inSubscription: $0.metadata) ?? [])
    }
    let assignments = RangeAssignor.assign(subscribers) { topic in
      groups.gate.allows(.seeTopic, on: topic, to: caller) ? groups.catalog.lookUp(topic)?.partitions.count ?? 0 : 0
    }
    return members.map { SyncGroupRequest.Assignment($0.id, ConsumerProtocol.bytes(of: assignments[$0.id] ?? [:])) }
  }

  private func outcome(of error: KafkaErrorCode, member: String) -> Result<JoinOutcome, BrokerError> {
    switch error {
    case .memberIDRequired, .rebalanceInProgress, .illegalGeneration: .success(.again(member: member))
    case .unknownMemberID: .success(.again(member: ""))
    case .invalidSessionTimeout: .failure(.coordinator(.invalidSessionTimeout))
    case .inconsistentGroupProtocol: .failure(.coordinator(.inconsistentProtocol))
    case .groupMaxSizeReached:
      .failure(
        .coordinator(.overQuota("the group cannot take this member: the leader's log says which limit it met")))
    case .notCoordinator: .failure(groups.error(of: .notCoordinator, for: caller) ?? .coordinator(.unavailable))
    default: .failure(.coordinator(.unavailable))
    }
  }

  package func heartbeat(of member: GroupMember) -> HeartbeatOutcome {
    switch heartbeat(.with { ($0.group, $0.member, $0.generation) = (name, member.id, member.generation) }) {
    case .none: hasToReassign(member) ? .rebalancing : .stable
    case .rebalanceInProgress: .rebalancing
    default: .fenced
    }
  }

  /// A group's leader watches the topics of all members, and joins again when their partitions change.
  private func hasToReassign(_ member: GroupMember) -> Bool {
    guard let group = groups.coordinator.group(named: name), group.leader == member.id, group.phase == .stable else {
      return false
    }
    let members = group.members.map { other in
      JoinGroupRequest.Member.with {
        ($0.id, $0.instance, $0.metadata) = (
          other.id, other.instance, other.metadata(for: group.protocolName) ?? .init()
        )
      }
    }
    return assign(members).map(\.bytes) != group.members.map(\.assignment)
  }

  package func leave(member: String) { _ = leave(.with { $0.id = member }) }

  /// Commits all of the offsets or none.
  ///
  /// - Parameter topics: each with the ID that it had when the member joined, and offsets by the indices of its partitions.
  package func commit(
    topics: [(name: String, id: String, offsets: [Int: UInt64])], as member: GroupMember,
    _ completion: @escaping (BrokerError?) -> Void
  ) throws(BrokerError) {
    // Without an ID it would pass for a client outside the group.
    guard !member.id.isEmpty else { throw .coordinator(.unknownMember) }
    var valid: [(PartitionName, CommittedOffset)] = []
    for (name, id, offsets) in topics {
      try groups.gate.permit(.readTopic, on: name, to: caller)
      // Offsets in a deleted topic would make the group skip records of a new one of that name.
      guard let topic = groups.catalog.lookUp(name), "\(topic.listedID)" == id else { throw .partitionDeleted }
      for (index, offset) in offsets.sorted(by: { $0.key < $1.key }) {
        _ = try topic.number(at: index)
        guard let offset = Int64(exactly: offset) else { throw .coordinator(.offsetTooLarge(offset)) }
        valid.append((PartitionName(topic: name, index: index), CommittedOffset(offset: offset)))
      }
    }
    commit(valid, as: member) { completion($0.shared ?? $0.byPosition.min { $0.key < $1.key }?.value) }
  }
}
