import Authorization
import CommitLog
import KafkaProtocol
import NIOCore

/// Requests of members. A group needs `consume` or `consume-group`.
extension KafkaHandlers {
  var coordinator: GroupCoordinator { groups.value }

  func findCoordinators(_ request: FindCoordinatorRequest, _ call: KafkaCall) {
    let cluster = cluster(for: call)
    // Not COORDINATOR_NOT_AVAILABLE: librdkafka retries that twice, and then waits for a broker's state to change.
    guard let leader = cluster.brokers.first(where: { $0.id == cluster.leader }) else { return sendAway(call) }
    var response = FindCoordinatorRequest.Response()
    response.coordinators = request.keys.map { key in
      var coordinator = FindCoordinatorRequest.Coordinator()
      coordinator.key = key.value
      guard FindCoordinatorRequest.Kind(rawValue: request.kind) != nil else {
        (coordinator.error, coordinator.message) = (
          .invalidRequest, "only groups and transactions have coordinators here"
        )
        return coordinator
      }
      if directory.topics.topics != nil, directory.topics.clusterVersion < .topics {
        (coordinator.error, coordinator.message) = (.coordinatorNotAvailable, ProduceError.noTopics.description)
        report(ProduceError.noTopics.description, "version", call.address)
        return coordinator
      }
      (coordinator.broker, coordinator.host, coordinator.port) = (leader.id, leader.host, leader.port)
      return coordinator
    }
    call.answer(FindCoordinatorRequest.self, response)
  }

  /// Goes on with `.none` when this node coordinates groups and the caller may use this one.
  func withCoordinator(of group: String, _ call: KafkaCall, _ next: @escaping (KafkaErrorCode) -> Void) {
    // Java before 2.2 commits under the empty name if its program assigns partitions itself and sets no group.id.
    guard !group.isEmpty || call.header.api == KafkaAPI.offsetCommit.rawValue else { return next(.invalidGroupID) }
    guard access.permits(.consume, on: group, as: .group, call) else { return next(.groupAuthorizationFailed) }
    coordinator.prepare { error in if !call.isEnded { next(error) } }
  }

  func joinGroup(_ request: JoinGroupRequest, _ call: KafkaCall) {
    withCoordinator(of: request.group, call) { [self] error in
      guard error == .none else {
        var response = JoinGroupRequest.Response()
        (response.error, response.member) = (error, request.member)
        return call.answer(JoinGroupRequest.self, response)
      }
      coordinator.join(request, version: call.header.version, client: GroupClient(call)) {
        call.answer(JoinGroupRequest.self, $0)
      }
    }
  }

  func syncGroup(_ request: SyncGroupRequest, _ call: KafkaCall) {
    withCoordinator(of: request.group, call) { [self] error in
      guard error == .none else {
        var response = SyncGroupRequest.Response()
        response.error = error
        return call.answer(SyncGroupRequest.self, response)
      }
      coordinator.sync(request) { call.answer(SyncGroupRequest.self, $0) }
    }
  }

  func heartbeat(_ request: HeartbeatRequest, _ call: KafkaCall) {
    withCoordinator(of: request.group, call) { [self] error in
      var response = HeartbeatRequest.Response()
      response.error = error == .none ? coordinator.heartbeat(request) : error
      call.answer(HeartbeatRequest.self, response)
    }
  }

  func leaveGroup(_ request: LeaveGroupRequest, _ call: KafkaCall) {
    withCoordinator(of: request.group, call) { [self] error in
      var response = LeaveGroupRequest.Response()
      response.error = error
      if error == .none {
        response.members = request.members.map { member in
          var result = LeaveGroupRequest.MemberResult()
          (result.id, result.instance) = (member.id, member.instance)
          result.error = coordinator.leave(member, of: request.group)
          return result
        }
        // Before version 3 there is one, and its error is that of the answer.
        if call.header.version < 3 { response.error = response.members.first?.error ?? .none }
      }
      call.answer(LeaveGroupRequest.self, response)
    }
  }

  // MARK: Places

  /// What clients may keep with a place, in bytes: Kafka's `offset.metadata.max.bytes`.
  private static let maximumMetadataBytes = 4096

  func commitOffsets(_ request: OffsetCommitRequest, _ call: KafkaCall) {
    withCoordinator(of: request.group, call) { [self] error in
      let (places, outcomes) = self.offsets(
        in: request.topics, of: request.group, call, refusal: error == .none ? coordinator.checkCommit(request) : error)
      guard !places.isEmpty else { return call.answer(OffsetCommitRequest.self, .with { $0.topics = outcomes }) }
      directory.topics.change(.offsets(places), of: request.group) { result in
        call.answer(
          OffsetCommitRequest.self, .with { $0.topics = outcomes.failing(with: KafkaErrorCode(ofCoordinator: result)) })
      }
    }
  }

  /// Those of a commit that can be kept, and what is wrong with the others.
  func offsets(
    in topics: [TopicPartitions<some OffsetToCommit>], of group: String, _ call: KafkaCall, refusal: KafkaErrorCode
  ) -> (places: [PartitionNumber: CommittedOffset], outcomes: [TopicPartitions<PartitionOutcome>]) {
    var places: [PartitionNumber: CommittedOffset] = [:]
    let outcomes = topics.map { topic in
      topic.map { wanted in
        let metadata = wanted.metadata ?? ""
        guard refusal == .none else { return PartitionOutcome(wanted.index, refusal) }
        guard metadata.utf8.count <= Self.maximumMetadataBytes else {
          return PartitionOutcome(wanted.index, .offsetMetadataTooLarge)
        }
        do throws(KafkaFailure) {
          let number = try partition(wanted.index, of: topic.name, for: .consume, call)
          places[number] = .init(offset: wanted.offset, leaderEpoch: wanted.leaderEpoch, metadata: metadata)
          return PartitionOutcome(wanted.index, .none)
        } catch { return PartitionOutcome(wanted.index, error.code) }
      }
    }
    guard places.isEmpty || coordinator.admit(places, of: group, by: GroupClient(call)) == nil else {
      return ([:], outcomes.failing(with: .invalidCommitOffsetSize))
    }
    return (places, outcomes)
  }

  func deleteOffsets(_ request: OffsetDeleteRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) { call.answer(OffsetDeleteRequest.self, .with { $0.error = error }) }
    withCoordinator(of: request.group, call) { [self] error in
      guard error == .none else { return refuse(error) }
      guard let group = coordinator.group(named: request.group) else { return refuse(.groupNotFound) }
      guard let subscribed = group.subscribedTopics else { return refuse(.groupNotEmpty) }
      var forgotten: [PartitionNumber] = []
      let outcomes = request.topics.map { topic in
        topic.map { index in
          do throws(KafkaFailure) {
            let number = try partition(index.value, of: topic.name, for: .consume, call)
            guard !subscribed.contains(topic.name) else {
              return PartitionOutcome(index.value, .groupSubscribedToTopic)
            }
            forgotten.append(number)
            return PartitionOutcome(index.value, .none)
          } catch { return PartitionOutcome(index.value, error.code) }
        }
      }
      directory.topics.change(.forget(forgotten), of: request.group) { result in
        call.answer(
          OffsetDeleteRequest.self, .with { ($0.error, $0.topics) = (KafkaErrorCode(ofCoordinator: result), outcomes) })
      }
    }
  }

  func fetchOffsets(_ request: OffsetFetchRequest, _ call: KafkaCall) {
    coordinator.confirm { [self] error in
      let groups = request.groups.distinct(by: \.name).map { group in
        OffsetFetchRequest.GroupResult.with {
          $0.name = group.name
          $0.error = access.permits(.consume, on: group.name, as: .group, call) ? error : .groupAuthorizationFailed
          $0.topics = offsets(of: group, $0.error, call, requiresStable: request.requiresStable)
        }
      }
      call.answer(OffsetFetchRequest.self, .with { $0.groups = groups })
    }
  }

  /// Of version 1 the answer has no error of its own, so each partition has it.
  private func offsets(
    of group: OffsetFetchRequest.Group, _ error: KafkaErrorCode, _ call: KafkaCall, requiresStable: Bool
  ) -> [OffsetFetchRequest.TopicResult] {
    let known = error == .none ? directory.topics.groups?.groups[group.name]?.offsets ?? [:] : [:]
    let pending = requiresStable ? directory.topics.transactions?.pendingOffsets(of: group.name) ?? [] : []
    return (group.topics ?? visible(known.keys, call)).distinct(by: \.name).map { topic in
      TopicPartitions(name: topic.name, partitions: topic.partitions.distinct(by: \.value)).map { index in
        var result = OffsetFetchRequest.PartitionResult.with { ($0.index, $0.error) = (index.value, error) }
        guard error == .none else { return result }
        do throws(KafkaFailure) {
          let number = try partition(index.value, of: topic.name, for: .consume, call)
          if pending.contains(number) {
            result.error = .unstableOffsetCommit
          } else if let place = known[number] {
            (result.offset, result.leaderEpoch, result.metadata) = (place.offset, place.leaderEpoch, place.metadata)
          }
        } catch {
          // A topic that is not there was not read.
          if error.code == .topicAuthorizationFailed { result.error = error.code }
        }
        return result
      }
    }
  }

  /// Those of the partitions that the caller is to know of, by their names.
  func visible(_ partitions: some Sequence<PartitionNumber>, _ call: KafkaCall) -> [TopicPartitions<Number<Int32>>] {
    (directory.topics.topics?.names(of: partitions) ?? []).filter { access.shows($0.topic.rawValue, to: call) }.map {
      topic, partitions in
      TopicPartitions(name: topic.rawValue, partitions: partitions.map { Number(Int32($0.index)) })
    }
  }

  // MARK: Looking at groups

  func listGroups(_ request: ListGroupsRequest, _ call: KafkaCall) {
    coordinator.confirm { [self] error in
      var response = ListGroupsRequest.Response()
      // Clients ask every server, and put the lists together.
      response.error = error == .notCoordinator ? .none : error
      if error == .none, request.types.admits("classic") {
        response.groups = coordinator.names.filter { access.shows($0, as: .group, to: call) }.compactMap { name in
          guard let group = coordinator.group(named: name) else { return nil }
          var listed = ListGroupsRequest.Group()
          (listed.name, listed.protocolType, listed.state) = (name, group.protocolType, group.state)
          return request.states.admits(group.state) ? listed : nil
        }
      }
      call.answer(ListGroupsRequest.self, response)
    }
  }

  func describeGroups(_ request: DescribeGroupsRequest, _ call: KafkaCall) {
    coordinator.confirm { [self] error in
      var response = DescribeGroupsRequest.Response()
      response.groups = request.groups.distinct(by: \.value).map { name in
        var result = DescribeGroupsRequest.Group()
        result.name = name.value
        result.error = !access.permits(.consume, on: name.value, as: .group, call) ? .groupAuthorizationFailed : error
        if request.includesOperations, result.error == .none { result.operations = .onGroup }
        guard result.error == .none, let group = coordinator.group(named: name.value) else {
          result.state = result.error == .none ? "Dead" : ""
          return result
        }
        (result.state, result.protocolType) = (group.state, group.protocolType)
        // During a rebalance, the protocol and the assignments are those of a generation that is over.
        let isStable = group.phase == .stable && !group.members.isEmpty
        if isStable { result.protocolName = group.protocolName }
        result.members = group.members.map { member in
          var described = DescribeGroupsRequest.Member()
          (described.id, described.instance) = (member.id, member.instance)
          (described.client, described.host) = (member.client, member.host)
          guard isStable else { return described }
          described.assignment = member.assignment
          described.metadata = member.metadata(for: group.protocolName) ?? ByteBuffer()
          return described
        }
        return result
      }
      call.answer(DescribeGroupsRequest.self, response)
    }
  }

  func deleteGroups(_ request: DeleteGroupsRequest, _ call: KafkaCall) {
    coordinator.confirm { [self] error in
      var response = DeleteGroupsRequest.Response()
      response.results = request.groups.map { name in
        var result = DeleteGroupsRequest.Result()
        result.group = name.value
        let group = error == .none ? coordinator.group(named: name.value) : nil
        result.error =
          !access.permits(.consume, on: name.value, as: .group, call)
          ? .groupAuthorizationFailed
          : error != .none ? error : group == nil ? .groupNotFound : group?.isEmpty == true ? .none : .groupNotEmpty
        return result
      }
      var missing = response.results.count { $0.error == .none }
      guard missing > 0 else { return call.answer(DeleteGroupsRequest.self, response) }
      for place in response.results.indices where response.results[place].error == .none {
        coordinator.delete(response.results[place].group) { result in
          response.results[place].error = KafkaErrorCode(
            ofCoordinator: result.mapError { if case .notWritten(let error) = $0 { error } else { .notReady } })
          missing -= 1
          if missing == 0 { call.answer(DeleteGroupsRequest.self, response) }
        }
      }
    }
  }
}

extension GroupClient {
  fileprivate init(_ call: KafkaCall) {
    self.init(
      user: call.principal?.identity.subject.text, id: call.header.client ?? "",
      host: call.address?.ipAddress.map { "/\($0)" } ?? "")
  }
}

extension [Text] {
  /// As a filter of a list: an empty one admits everything.
  func admits(_ name: String) -> Bool { isEmpty || contains { $0.value.lowercased() == name.lowercased() } }
}

extension Array {
  /// Each once. By naming one large thing again and again, a small request could ask for gigabytes.
  func distinct<Key: Hashable>(by key: (Element) -> Key) -> Self {
    var seen: Set<Key> = []
    return filter { seen.insert(key($0)).inserted }
  }
}
