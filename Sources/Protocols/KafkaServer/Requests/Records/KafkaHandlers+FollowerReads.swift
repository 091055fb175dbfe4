import Authorization
import Broker
import CoreMetrics
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Chooses the member that a consumer reads from (KIP-392).
extension KafkaHandlers {
  /// A consumer that has not asked a follower for this long may have read from the leader meanwhile.
  private static let followerAbsence = TimeAmount.seconds(5)
  /// A Fetch that begins this soon after another request has waited in vain was queued behind it, and has waited too.
  private static let queueingTime = TimeAmount.milliseconds(100)
  /// A client's name is cut here, because a client ID may have 32 KiB.
  private static let longestClientBytes = 400

  /// Waits until this node has the records that a consumer which stops at the end must not miss.
  ///
  /// As in Kafka, the leader's high watermark covers every acknowledged record. A follower's covers at least those from before the
  /// consumer came, unless that has chosen followers itself.
  func awaitAcknowledged(_ request: FetchRequest, _ call: KafkaCall, _ next: @escaping () -> Void) {
    let last = exchange(&call.session.lastFetch, with: call.began)
    guard broker.termAsLeader == nil, isPlacedByLoad(request, call), last + Self.followerAbsence < call.began,
      call.session.lastCatchUpFailure + Self.queueingTime < call.began
    else { return broker.catalog.awaitOwnWrites(next) }
    broker.catalog.confirmEnd { _ in next() }
  }

  /// Answers a Fetch whose consumer is to read from another member.
  ///
  /// - Returns: false if this node is to serve it.
  func redirect(_ fetch: FetchCall, _ request: FetchRequest, _ call: KafkaCall, _ session: FetchSession?) -> Bool {
    let moves = consumerMoves.value
    let number = call.session.number
    if let answer = call.session.lastAnswer.take() { moves.load.noteDelivered(answer) }
    if prefersFollowers(request, call) {
      let follower = cluster(for: call).nearest(
        to: request.rack, turn: number, factor: factor(of: request, session),
        lagging: leaderWatch.value.followerLag.lagging)
      if let follower { fetch.send(to: follower) }
      return follower != nil
    }
    guard isPlacedByLoad(request, call), let method = call.session.workarounds.recallMethod else { return false }
    let client = client(of: call)
    guard broker.termAsLeader != nil else {
      moves.guests.noteFetch(of: client, on: number, at: environment.now)
      guard moves.isRecalled(client), let leader = cluster(for: call).leader else { return false }
      moves.guests.remove(number)
      fetch.send(to: leader)
      return true
    }
    moves.placement.noteFetch(of: client, method: method, on: number)
    guard let order = order(for: fetch, request, call, session) else { return false }
    noteServed(0, to: call)
    switch (order, method) {
    case (.send(let partitions, let follower), _): fetch.send(to: follower, only: partitions)
    case (.recall(let partitions), .preferredReplica):
      fetch.answerEmpty(adding: results(recalling: partitions, request, call))
    case (.recall, .offlineReplicas), (.rehearse, _):
      fetch.refuseAll(KafkaFailure(.replicaNotAvailable, "the consumer is to ask for metadata"))
    }
    return true
  }

  private func order(
    for fetch: FetchCall, _ request: FetchRequest, _ call: KafkaCall, _ session: FetchSession?
  ) -> ReaderPlacement.Order? {
    let moves = consumerMoves.value
    let number = call.session.number
    let now = environment.now
    let mayMove = moves.load.isBusy(at: now) && moves.placement.mayMove(number, at: now)
    // A session names its quiet topics only once, so their factor is noted even while the consumer stays.
    let factor = mayMove || session != nil ? factor(of: request, session) : nil
    if moves.placement.hasSentAway(number),
      let order = moves.placement.order(for: number, fetching: fetch.partitions, at: now)
    {
      return order
    }
    // Each member counts a quota for itself, so a consumer that has one would get more.
    guard mayMove, !request.topics.isEmpty,
      request.topics.allSatisfy({ broker.gate.readAllowance(on: $0.name, to: call.caller) == .max })
    else { return nil }
    let cluster = cluster(for: call)
    let followers = cluster.readableFollowers(factor: factor, lagging: leaderWatch.value.followerLag.lagging)
    let members = ReaderPlacement.Members(
      followers: followers.filter(moves.answersRollCalls),
      replicatedCopies: cluster.fedCopies.values.reduce(cluster.alive.count - 1, -),
      fedCopies: cluster.fedCopies)
    let wasAway = moves.placement.hasSentAway(number)
    let order = moves.placement.place(number, among: members, at: now) {
      fetch.takeAllPartitions()
      return fetch.partitions
    }
    if case .send = order, !wasAway { metrics.movedConsumers.increment() }
    return order
  }

  /// Returns the smallest replication factor of the consumer's topics.
  private func factor(of request: FetchRequest, _ session: FetchSession?) -> Int? {
    let factors = request.topics.map { broker.catalog.lookUp($0.name)?.settings.listedReplicas }
    let factor = (factors + [session?.replicationFactor]).compactMap(\.self).min()
    session?.replicationFactor = factor
    return factor
  }

  /// See ``RecallMethod/preferredReplica``. librdkafka keeps the offsets of such a result, so they are the real ones.
  private func results(
    recalling partitions: Set<ReaderPlacement.Key>, _ request: FetchRequest, _ call: KafkaCall
  ) -> [FetchRequest.TopicResult] {
    guard let leader = cluster(for: call).leader else { return [] }
    let topics = Dictionary(grouping: partitions, by: \.topic).compactMap { topic, keys in
      let wanted = keys.map(\.index).sorted().map { index in FetchRequest.Partition.with { $0.index = index } }
      return topic.name(in: broker.catalog).map { FetchRequest.Topic(name: $0, id: topic.id, partitions: wanted) }
    }
    return topics.sorted { $0.name < $1.name }.map { topic in
      var sources = sources(of: topic, in: request, call, unconfirmed: nil)[...]
      return topic.map { wanted in
        var result = FetchRequest.PartitionResult(wanted.index, offsets: sources.popFirst()?.partition?.offsets)
        result.preferredReplica = leader
        return result
      }
    }
  }

  /// A moved consumer gets about a second's worth of records at a time, so that a slow link shows within seconds.
  func largestAnswer(to request: FetchRequest, _ call: KafkaCall) -> Int {
    // Converted records keep the usual limit.
    let partitions = call.header.version < FetchRequest.firstVersionWithBatches ? 0 : request.partitionCount
    let limit = FetchSize.limit(forPartitions: partitions, spareBytes: broker.gate.memory.spareBytes)
    return min(limit, isPlacedByLoad(request, call) ? consumerMoves.value.largestAnswerToGuest : .max)
  }

  /// Notes a Metadata request, and returns the members for its answer: see ``RecallMethod/offlineReplicas``.
  func clusterForMetadata(_ call: KafkaCall) -> KafkaCluster {
    let cluster = cluster(for: call)
    guard call.session.workarounds.recallMethod == .offlineReplicas else { return cluster }
    let moves = consumerMoves.value
    let client = client(of: call)
    guard !moves.isRecalled(client) else { return cluster.withFollowersOffline }
    if broker.termAsLeader == nil {
      moves.guests.noteMetadata(of: client, at: environment.now)
    } else if let leader = cluster.leader {
      moves.placement.noteMetadata(of: client, from: leader)
    }
    return cluster
  }

  /// Returns the name by which all members know the caller's connections.
  private func client(of call: KafkaCall) -> String {
    if let name = call.session.clientName { return name }
    let parts = [call.address?.ipAddress, call.caller.user, call.header.client].compactMap(\.self)
    let name = String(decoding: parts.joined(separator: " ").utf8.prefix(Self.longestClientBytes), as: UTF8.self)
    call.session.clientName = name
    return name
  }

  func noteServed(_ bytes: Int, to call: KafkaCall) {
    guard followerReads == nil else { return }
    let moves = consumerMoves.value
    let answer = FetchPulse.Answer(bytes: bytes, time: environment.now)
    moves.guests.noteAnswer(answer, on: call.session.number)
    guard broker.termAsLeader != nil else {
      if bytes > 0 { call.session.hasReadFromFollower = true }
      return
    }
    call.session.lastAnswer = answer
    moves.load.noteServed(bytes)
    moves.placement.noteAnswer(answer, on: call.session.number)
  }

  func mayReadFromFollower(_ request: FetchRequest, _ call: KafkaCall) -> Bool {
    prefersFollowers(request, call)
      || isPlacedByLoad(request, call)
        && (call.session.hasReadFromFollower || consumerMoves.value.placement.hasSentAway(call.session.number))
  }

  private func prefersFollowers(_ request: FetchRequest, _ call: KafkaCall) -> Bool {
    !request.rack.isEmpty || (followerReads == true && call.header.version >= FetchRequest.firstVersionWithRack)
  }

  private func isPlacedByLoad(_ request: FetchRequest, _ call: KafkaCall) -> Bool {
    followerReads == nil && request.rack.isEmpty && call.header.version >= FetchRequest.firstVersionWithRack
      && call.session.workarounds.mayBeSentToFollower
  }
}
