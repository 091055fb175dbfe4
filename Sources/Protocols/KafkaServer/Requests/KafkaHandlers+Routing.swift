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
  /// It is answered even without a quorum. Old clients take a closed connection for an older broker or a wrong password, and
  /// producers for a write with an unknown outcome.
  case always
  /// This node answers, unless it has lost the leader.
  case local
  /// The same, but during an election the answer would be wrong or useless, so it waits. A node that has lost the leader closes the
  /// connection, because its answer would be stale without saying so.
  case afterElection
  /// It waits for an election too, but its handler has an error after which clients ask again.
  case afterElectionOrError
  /// The leader answers, whichever member was asked.
  case leader

  /// Whether a node without a leader has an answer after which clients ask again.
  var hasRetriableError: Bool { self != .afterElection }
}

extension KafkaHandlers {
  /// The members usually answer a starting node within a few of these.
  private static let addressCheckInterval = TimeAmount.milliseconds(20)

  func route(_ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer) throws(MalformedFields) {
    let route = RequestTable[api].route
    // Answers that hide what a caller may not see have no way to say "try again".
    guard route == .always || broker.gate.knowsRights(of: call.caller) else { return awaitRights(api, call, body) }
    func refuse() { answerWithoutLeader(api, call, body) }
    switch route {
    case .local where hasLostLeader: refuse()
    case .always, .local: try dispatch(api, call, body)
    case .afterElection, .afterElectionOrError:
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
        guard RequestTable[api].route == .leader else { return dispatchOrClose(api, call, body) }
        forward(call, body) { self.dispatchOrClose(api, call, body) }
      }
    }
  }

  var hasLostLeader: Bool { leaderWatch.value.contact == .lost }

  /// Lets the request's handler answer with its retriable error, as a Kafka broker would. Java and librdkafka are sent away
  /// instead: see ``LeaderContact``.
  private func answerWithoutLeader(_ api: KafkaAPI, _ call: KafkaCall, _ body: ByteBuffer) {
    // Other handlers would take a right that is not known yet for a denial, or this node for the whole cluster.
    let canAnswer =
      api == .findCoordinator || broker.gate.knowsRights(of: call.caller) && broker.leaderStatus.knowsMembers
    guard !call.session.workarounds.closesWithoutLeader, RequestTable[api].route.hasRetriableError, canAnswer else {
      return sendAway(call)
    }
    // These two report their own refusals.
    if api != .metadata, api != .findCoordinator { reportSendingAway(call.address) }
    dispatchOrClose(api, call, body)
  }

  /// Goes on once this node knows a leader, and where the members are.
  ///
  /// - Parameter refuse: runs instead when the leader is lost; nil: the client is sent away.
  func whenLed(_ call: KafkaCall, orElse refuse: (() -> Void)? = nil, _ next: @escaping () -> Void) {
    guard !call.isEnded else { return }
    switch leaderWatch.value.contact {
    case .led where addresses.isLearning && broker.cluster.nodeStatus.configuration?.members.count != 1:
      call.eventLoop.assumeIsolated().scheduleTask(in: Self.addressCheckInterval) {
        self.whenLed(call, orElse: refuse, next)
      }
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
      return report(
        "this node is starting, or the leader has just changed, so clients must ask again", "starting", address)
    }
    report(
      "this node cannot reach a quorum, so clients must use another member: see 'logctl cluster status'", "no_quorum",
      address)
  }
}
