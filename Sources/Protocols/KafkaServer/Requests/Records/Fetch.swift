import Authorization
import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  func fetch(_ request: FetchRequest, _ call: KafkaCall) {
    awaitAcknowledged(request, call) { if !call.isEnded { self.admit(request, call) } }
  }

  private func admit(_ request: FetchRequest, _ call: KafkaCall) {
    switch fetchSessions.value.admit(request, call) {
    case .refused(let error): call.answer(FetchRequest.self, .with { $0.error = error })
    case .sessionless: awaitTopics(request, call, turn: nil)
    case .session(let turn):
      let conditions = FetchSession.Conditions(
        term: leaderWatch.value.term, isCutOff: isCutOff(call), readsCommitted: request.readsCommitted,
        accessRevision: broker.gate.accessRevision, connection: call.session.number)
      turn.session.review(under: conditions, for: call.caller, broker: broker)
      var active = request
      active.topics = turn.session.takeActive()
      awaitTopics(active, call, turn: turn)
    }
  }

  private func awaitTopics(_ request: FetchRequest, _ call: KafkaCall, turn: FetchSession.Turn?) {
    var named = request
    if call.fetchesByTopicID { name(&named.topics) }
    if broker.confirmation.isNeedless(ifServed: named.topics.allSatisfy { wouldServe($0, call) }) || hasLostLeader {
      return start(named, call, turn, unconfirmed: .unconfirmed(.outdated))
    }
    broker.confirmation.confirm(for: call.caller) { [named] in
      var renamed = named
      if call.fetchesByTopicID { self.name(&renamed.topics) }
      self.start(renamed, call, turn, unconfirmed: $0)
    }
  }

  private func wouldServe(_ topic: FetchRequest.Topic, _ call: KafkaCall) -> Bool {
    guard let known = broker.catalog.lookUp(topic.name)?.partitions.indices else { return topic.partitions.isEmpty }
    return topic.partitions.allSatisfy { known.contains(Int($0.index)) }
      && broker.gate.allows(.readTopic, on: topic.name, to: call.caller)
  }

  /// Returns the retriable error that replaces a refusal by a change that came during a Fetch. A follower may be about to apply a later
  /// change that undoes it, so it leaves the refusal to the next Fetch, which confirms.
  var doubtOfLaterRefusals: BrokerError? { broker.termAsLeader == nil ? .unconfirmed(.outdated) : nil }

  /// Gives each topic the name that its ID has now; an empty one where no topic has the ID.
  func name(_ topics: inout [FetchRequest.Topic]) {
    for index in topics.indices {
      topics[index].name = broker.catalog.name(of: TopicID(topics[index].id))?.rawValue ?? ""
    }
  }

  private func start(
    _ request: FetchRequest, _ call: KafkaCall, _ turn: FetchSession.Turn?, unconfirmed: BrokerError?
  ) {
    guard !call.isEnded else { return }
    guard request.topics.count > FetchCall.partitionsPerStep else {
      let sources = request.topics.flatMap { self.sources(of: $0, in: request, call, unconfirmed: unconfirmed) }
      return start(request, sources, call, turn)
    }
    call.inTurn(request.topics) { topic, done in
      done(self.sources(of: topic, in: request, call, unconfirmed: unconfirmed))
    } then: { (sources: [[FetchCall.Source]]) in
      self.start(request, Array(sources.joined()), call, turn)
    }
  }

  private func start(
    _ request: FetchRequest, _ sources: [FetchCall.Source], _ call: KafkaCall, _ turn: FetchSession.Turn?
  ) {
    let fetch = FetchCall(request, sources, turn, handlers: self, call)
    if !redirect(fetch, request, call, turn?.session) { fetch.start() }
  }

  /// The most bytes of records for an answer with these topics.
  func allowance(for topics: [FetchRequest.Topic], in request: FetchRequest, _ call: KafkaCall) -> Int {
    let asked = min(Int(request.maximumBytes), largestAnswer(to: request, call))
    return max(1, topics.reduce(asked) { min($0, broker.gate.readAllowance(on: $1.name, to: call.caller)) })
  }

  /// Looks a topic up and checks the caller's rights, once for all its partitions.
  func sources(
    of topic: FetchRequest.Topic, in request: FetchRequest, _ call: KafkaCall, unconfirmed: BrokerError?
  ) -> [FetchCall.Source] {
    guard !topic.partitions.isEmpty else { return [] }
    let isolation: Isolation = request.readsCommitted ? .readCommitted : .readUncommitted
    // A pause holds for one connection; a client that is deep in debt gets nothing on another.
    let isThrottled = (try? broker.gate.checkUsage(.consume, on: topic.name, by: call.caller)) == nil
    let refusal = refusal(toFetch: topic.name, call, unconfirmed: unconfirmed)
    let numbers = broker.catalog.lookUp(topic.name)?.partitions
    return topic.partitions.map { wanted in
      var source = FetchCall.Source(
        offset: Offset(UInt64(max(0, wanted.offset))), maximumBytes: Int(max(1, wanted.maximumBytes)))
      do throws(KafkaFailure) {
        if let refusal { throw refusal }
        guard let numbers, numbers.indices.contains(Int(wanted.index)) else {
          throw unconfirmed.map { KafkaFailure($0) } ?? KafkaFailure(.unknownTopicOrPartition, "no such partition")
        }
        guard wanted.offset >= 0 else { throw KafkaFailure(.offsetOutOfRange, "the offset is negative") }
        source.isThrottled = isThrottled
        source.partition = broker.catalog.partition(numbers[Int(wanted.index)], isolation)
      } catch { source.failure = error }
      return source
    }
  }

  private func refusal(toFetch topic: String, _ call: KafkaCall, unconfirmed: BrokerError?) -> KafkaFailure? {
    if isCutOff(call) { return KafkaFailure(.notLeaderOrFollower, "this node cannot reach a quorum") }
    guard broker.confirmation.freshness == .fresh else { return KafkaFailure(unconfirmed ?? .unconfirmed(.outdated)) }
    if topic.isEmpty, call.fetchesByTopicID {
      return unconfirmed.map { KafkaFailure($0) } ?? KafkaFailure(.unknownTopicID, "no topic has this ID")
    }
    do throws(BrokerError) { try broker.gate.permit(.readTopic, on: topic, to: call.caller) } catch {
      return KafkaFailure(unconfirmed ?? error)
    }
    return nil
  }

  /// No new records would come, and only an error makes such a consumer look for the leader.
  private func isCutOff(_ call: KafkaCall) -> Bool { !call.session.workarounds.closesWithoutLeader && hasLostLeader }
}

extension FetchRequest.PartitionResult {
  init(_ index: Int32, offsets: PartitionBounds?) {
    self.init()
    self.index = index
    guard let offsets else { return }
    highWatermark = Int64(offsets.end.rawValue)
    lastStableOffset = Int64(offsets.stableEnd.rawValue)
    startOffset = Int64(offsets.start.rawValue)
  }
}
