import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
import ReplicatedState

/// The way in which a request depends on the cluster's leader.
enum KafkaRoute: Hashable {
  /// Nothing. It is answered even without a quorum.
  case always
  /// This node answers, unless it has lost the leader.
  case local
  /// The same, but during an election the answer would be wrong or useless, so it waits.
  case afterElection
  /// The leader answers, whichever member was asked.
  case leader

  init(_ api: KafkaAPI) {
    switch api {
    // Old clients take a closed connection for an older broker or a wrong password, and producers for a write with an unknown outcome.
    case .apiVersions, .saslHandshake, .saslAuthenticate, .produce: self = .always
    case .fetch, .listOffsets, .offsetForLeaderEpoch, .joinGroup, .syncGroup, .heartbeat, .leaveGroup, .offsetCommit,
      .offsetFetch, .offsetDelete, .describeGroups, .deleteGroups, .initProducerID, .addPartitionsToTxn,
      .addOffsetsToTxn, .txnOffsetCommit, .endTxn, .describeProducers, .describeTransactions, .consumerGroupHeartbeat,
      .consumerGroupDescribe, .writeTxnMarkers:
      self = .local
    case .metadata, .describeCluster, .findCoordinator, .listGroups, .listTransactions, .describeConfigs,
      .describeLogDirs, .electLeaders, .listPartitionReassignments, .describeACLs,
      .describeUserScramCredentials, .describeClientQuotas, .describeTopicPartitions, .updateFeatures:
      self = .afterElection
    case .createTopics, .deleteTopics, .createPartitions, .deleteRecords, .alterConfigs, .incrementalAlterConfigs,
      .alterPartitionReassignments, .describeQuorum, .createACLs, .deleteACLs, .alterUserScramCredentials,
      .alterClientQuotas:
      self = .leader
    }
  }

  /// Whether a node without a leader has an answer after which clients ask again. The other descriptions would be stale without saying so.
  static func hasRetriableError(_ api: KafkaAPI) -> Bool {
    KafkaRoute(api) != .afterElection || [.metadata, .findCoordinator, .listGroups, .listTransactions].contains(api)
  }
}

extension KafkaHandlers {
  func route(_ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer) throws(MalformedFields) {
    let route = KafkaRoute(api)
    // Answers that hide what a caller may not see have no way to say "try again".
    guard route == .always || broker.gate.knowsRights(of: call.caller) else { return awaitRights(api, call, body) }
    func refuse() { answerWithoutLeader(api, call, body) }
    switch route {
    case .local where hasLostLeader: refuse()
    case .always, .local: try dispatch(api, call, body)
    // A reassignment changes a setting only where settings are kept, and an earlier release would refuse it from a follower.
    case .afterElection,
      .leader where api == .alterPartitionReassignments && !keepsSettings:
      whenLed(call, orElse: refuse) { self.dispatchOrClose(api, call, body) }
    case .leader:
      whenLed(call, orElse: refuse) {
        self.forward(call, body) { self.dispatchOrClose(api, call, body) }
      }
    }
  }

  private func awaitRights(_ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer) {
    func refuse() { answerWithoutLeader(api, call, body) }
    whenLed(call, orElse: refuse) { [self] in
      broker.catalog.confirmEnd { [self] _ in
        guard !call.isEnded else { return }
        guard broker.gate.knowsRights(of: call.caller) else { return refuse() }
        guard KafkaRoute(api) == .leader else { return dispatchOrClose(api, call, body) }
        forward(call, body) { self.dispatchOrClose(api, call, body) }
      }
    }
  }

  var hasLostLeader: Bool { leaderWatch.value.contact == .lost }

  /// Lets the request's handler answer with its retriable error, as a Kafka broker would. Clients that give their name are sent away
  /// instead: see ``LeaderContact``.
  private func answerWithoutLeader(_ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer) {
    // Other handlers would take a right that is not known yet for a denial, or this node for the whole cluster.
    let canAnswer =
      api == .findCoordinator || broker.gate.knowsRights(of: call.caller) && broker.leaderStatus.knowsMembers
    guard !call.session.hasName, KafkaRoute.hasRetriableError(api), canAnswer else { return sendAway(call) }
    // These two report their own refusals.
    if api != .metadata, api != .findCoordinator { reportSendingAway(call.address) }
    dispatchOrClose(api, call, body)
  }

  /// Goes on once this node knows a leader.
  ///
  /// - Parameter refuse: runs instead when the leader is lost; nil: the client is sent away.
  func whenLed(_ call: KafkaCall, orElse refuse: (() -> Void)? = nil, _ next: @escaping () -> Void) {
    guard !call.isEnded else { return }
    switch leaderWatch.value.contact {
    case .led: next()
    case .electing where PlantedNodeFault.epochWithoutLeader.isPlanted: next()
    case .electing: leaderWatch.value.hold(call) { self.whenLed(call, orElse: refuse, next) }
    case .lost: if let refuse { refuse() } else { sendAway(call) }
    }
  }

  /// Closes the connection without an answer, so that the client asks another broker.
  func sendAway(_ call: KafkaCall) {
    reportSendingAway(call.address)
    call.finish(.init(closes: true))
  }

  func reportSendingAway(_ address: SocketAddress?) {
    guard broker.cluster.nodeStatus.configuration != nil, leaderWatch.value.contact != .led else {
      return report("this node does not know its cluster's members, addresses or topics yet", "starting", address)
    }
    report(
      "this node cannot reach a quorum, so clients must use another member: see 'logctl cluster status'", "no_quorum",
      address)
  }
}
