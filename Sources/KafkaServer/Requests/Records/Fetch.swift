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
    // The session is one of a Kafka broker that had this address.
    guard !request.continuesSession else {
      return call.answer(FetchRequest.self, .with { $0.error = .fetchSessionNotFound })
    }
    guard call.header.version >= FetchRequest.firstVersionWithTopicIDs else {
      return broker.catalog.awaitTopics(request.topics.map(\.name)) { self.start(request, call, unconfirmed: $0) }
    }
    let named = naming(request)
    guard named.topics.contains(where: \.name.isEmpty) else { return start(named, call, unconfirmed: nil) }
    // The topic may have been created a moment ago.
    broker.catalog.confirmEnd { self.start(self.naming(request), call, unconfirmed: $0) }
  }

  /// With the name that each ID has now; an empty one where no topic has the ID.
  private func naming(_ request: FetchRequest) -> FetchRequest {
    var named = request
    for (index, topic) in request.topics.enumerated() {
      named.topics[index].name = broker.catalog.name(of: TopicID(topic.id))?.rawValue ?? ""
    }
    return named
  }

  private func start(_ request: FetchRequest, _ call: KafkaCall, unconfirmed: BrokerError?) {
    guard !call.isEnded else { return }
    let isolation: Isolation = request.readsCommitted ? .readCommitted : .readUncommitted
    var maximumBytes = min(Int(request.maximumBytes), FetchCall.maximumBytes)
    // No new records would come, and only an error makes a consumer look for the leader.
    let isCutOff = !call.session.hasName && hasLostLeader
    let sources = request.topics.flatMap { topic in
      // A pause holds for one connection; a client that is deep in debt gets nothing on another.
      let isThrottled = (try? broker.gate.checkUsage(.consume, on: topic.name, by: call.caller)) == nil
      maximumBytes = min(maximumBytes, broker.gate.readAllowance(on: topic.name, to: call.caller))
      return topic.partitions.map { wanted in
        var source = FetchCall.Source(
          offset: Offset(UInt64(max(0, wanted.offset))), maximumBytes: Int(max(1, wanted.maximumBytes)))
        do throws(KafkaFailure) {
          if isCutOff { throw KafkaFailure(.notLeaderOrFollower, "this node cannot reach a quorum") }
          if topic.name.isEmpty, call.header.version >= FetchRequest.firstVersionWithTopicIDs {
            throw unconfirmed.map { KafkaFailure($0) } ?? KafkaFailure(.unknownTopicID, "no topic has this ID")
          }
          let partition = try partition(
            wanted.index, of: topic.name, isolation, for: .readTopic, call, unconfirmed: unconfirmed)
          guard wanted.offset >= 0 else { throw KafkaFailure(.offsetOutOfRange, "the offset is negative") }
          source.isThrottled = isThrottled
          source.partition = partition
        } catch { source.failure = error }
        return source
      }
    }
    let limits = FetchPlan<StoredRecords>.Limits(
      minimumBytes: Int(request.minimumBytes),
      maximumBytes: max(1, maximumBytes))
    let fetch = FetchCall(request, sources, limits, handlers: self, call)
    guard mayReadFromFollower(request, call) else { return fetch.start() }
    let factor = request.topics.compactMap { broker.catalog.lookUp($0.name)?.settings.listedReplicas }.min()
    let nearest = cluster(for: call).nearest(
      to: request.rack, turn: call.session.number, factor: factor, lagging: leaderWatch.value.followerLag.lagging)
    if let nearest { fetch.send(to: nearest) } else { fetch.start() }
  }

  /// By default a consumer without a rack stays: some clients ignore being sent on, and those that stop at the end expect the leader's.
  func mayReadFromFollower(_ request: FetchRequest, _ call: KafkaCall) -> Bool {
    !request.rack.isEmpty || (followerReads && call.header.version >= FetchRequest.firstVersionWithRack)
  }
}
