import Authorization
package import GroupProtocols
package import KafkaProtocol
import LogFormat
package import ReplicatedState

/// One group at its coordinator, for a caller that may use it. Use it in the turn in which ``Groups`` hands it out.
package struct GroupHandle {
  /// The maximum size of the metadata that clients store with an offset: Kafka's `offset.metadata.max.bytes`.
  private static let maximumMetadataBytes = 4096

  let groups: Groups
  let name: String
  let caller: Caller
  let clientID: String

  private var coordinator: GroupCoordinator { groups.coordinator }
  private var client: GroupClient { GroupClient(caller, id: clientID) }

  // MARK: Members

  package func join(
    _ request: JoinGroupRequest, version: Int16, _ answer: @escaping (JoinGroupRequest.Response) -> Void
  ) {
    coordinator.join(request, version: version, client: client, answer)
  }

  package func sync(_ request: SyncGroupRequest, _ answer: @escaping (SyncGroupRequest.Response) -> Void) {
    coordinator.sync(request, answer)
  }

  package func heartbeat(_ request: HeartbeatRequest) -> KafkaErrorCode { coordinator.heartbeat(request) }

  package func leave(_ member: LeaveGroupRequest.Member) -> KafkaErrorCode { coordinator.leave(member, of: name) }

  /// false for a member of the classic protocol, and for one that is unknown.
  package func usesConsumerProtocol(_ member: String) -> Bool {
    coordinator.assigned.has(name)
      && coordinator.assigned.groups[name]?.members[member].map { $0.classicProtocol == nil } == true
  }

  // MARK: Offsets

  /// Commits those of the offsets that can be kept.
  package func commit(
    _ offsets: [(PartitionName, CommittedOffset)], as member: GroupMember,
    _ completion: @escaping (PartitionErrors) -> Void
  ) {
    commit(offsets, check: coordinator.checkCommit(by: member, of: name, in: offsets.lazy.map(\.0)), completion) {
      admitted, done in
      groups.submit(.offsets(admitted), of: name, for: caller, auditing: nil, done)
    }
  }

  /// The same in a transaction, to which `write` adds them.
  func commitInTransaction(
    _ offsets: [(PartitionName, CommittedOffset)], as member: GroupMember,
    _ completion: @escaping (PartitionErrors) -> Void, write: Write
  ) {
    let check = coordinator.checkCommit(by: member, of: name, in: offsets.lazy.map(\.0), isTransactional: true)
    commit(offsets, check: check, completion, write: write)
  }

  typealias Write = ([PartitionNumber: CommittedOffset], _ done: @escaping (BrokerError?) -> Void) -> Void

  /// - Parameter check: the group's verdict on the member.
  func commit(
    _ offsets: [(PartitionName, CommittedOffset)], check: KafkaErrorCode,
    _ completion: @escaping (PartitionErrors) -> Void, write: Write
  ) {
    if let refusal = CoordinatorError(ofMember: check) {
      return completion(PartitionErrors(shared: .coordinator(refusal)))
    }
    var (valid, errors) = ([PartitionNumber: CommittedOffset](), PartitionErrors())
    var lookup = PartitionLookup(in: groups.catalog, to: .readTopic, for: caller)
    for (position, (partition, offset)) in offsets.enumerated() {
      do throws(BrokerError) {
        guard offset.metadata.utf8.count <= Self.maximumMetadataBytes else { throw .coordinator(.metadataTooLarge) }
        valid[try lookup.number(of: partition)] = offset
      } catch { errors.set(error, at: position, of: offsets.count) }
    }
    guard !valid.isEmpty else { return completion(errors) }
    if let refusal = groups.admit(valid, of: name, by: client) { return completion(errors.sharing(refusal)) }
    write(valid) { [errors] in completion(errors.sharing($0)) }
  }

  /// Forgets the offsets in those of the partitions to whose topics no member subscribes.
  ///
  /// Throws, and does not call `completion`, if the group is missing or its members are not consumers.
  package func deleteOffsets(
    in partitions: [PartitionName], _ completion: @escaping (PartitionErrors) -> Void
  ) throws(BrokerError) {
    guard let group = coordinator.group(named: name) else { throw .coordinator(.groupNotFound) }
    guard let subscribed = group.subscribedTopics else { throw .coordinator(.groupNotEmpty) }
    var (forgotten, topics, errors) = ([PartitionNumber](), Set<String>(), PartitionErrors())
    var lookup = PartitionLookup(in: groups.catalog, to: .readTopic, for: caller)
    for (position, partition) in partitions.enumerated() {
      do throws(BrokerError) {
        let number = try lookup.number(of: partition)
        guard !subscribed.contains(partition.topic) else { throw .coordinator(.subscribedToTopic) }
        forgotten.append(number)
        topics.insert(partition.topic)
      } catch { errors.set(error, at: position, of: partitions.count) }
    }
    let operation =
      topics.isEmpty ? nil : "delete offsets of group \(name) in \(topics.sorted().joined(separator: ", "))"
    groups.submit(.forget(forgotten), of: name, for: caller, auditing: operation) { [errors] in
      completion(errors.sharing($0))
    }
  }
}

extension CoordinatorError {
  /// nil: the member may speak for its generation.
  fileprivate init?(ofMember check: KafkaErrorCode) {
    switch check {
    case .none: return nil
    case .unknownMemberID: self = .unknownMember
    case .fencedInstanceID: self = .fencedInstance
    case .illegalGeneration: self = .illegalGeneration
    case .staleMemberEpoch: self = .staleEpoch
    case .rebalanceInProgress: self = .rebalanceInProgress
    default: preconditionFailure("a group refused a member's commit with \(check)")
    }
  }
}
