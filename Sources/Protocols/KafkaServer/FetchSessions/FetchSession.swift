import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// The shell of a ``FetchSessionState``: it watches the quiet partitions, also between requests. Use it on the event loop.
final class FetchSession {
  typealias Watch = (partition: Partition, waiter: ReadWaiter)
  typealias State = FetchSessionState<Watch>

  /// Everything that may change the answer for a quiet partition although its offsets stay.
  struct Conditions: Equatable {
    var term: Int32
    var isCutOff: Bool
    var readsCommitted: Bool
    var accessRevision: Int
    /// Rights may depend on the client's address.
    var connection: Int
  }

  /// One request's use of the session.
  struct Turn {
    let session: FetchSession
    let isOpening: Bool
    fileprivate let nextEpoch: Int32

    /// The session, unless it has ended or a later request has taken it over.
    var current: FetchSession? { !session.isClosed && session.state.epoch == nextEpoch ? session : nil }

    /// The error to answer with. An opening request has all its partitions, so it can be answered without the session.
    var refusal: KafkaErrorCode? {
      guard current == nil, !isOpening else { return nil }
      return session.isClosed ? .fetchSessionNotFound : .invalidFetchSessionEpoch
    }
  }

  /// Nothing tells a session of a new policy file or replication factor, so it goes through its topics this often. No record or offset
  /// is sent without a check of rights, so only the error for a quiet partition is that late.
  private static let reviewInterval = TimeAmount.seconds(5)

  let id: Int32
  /// nil: the client has not logged in.
  let owner: UsageScope?
  let team: FetchSessionBudget.Team
  private(set) var state: State
  /// The smallest replication factor of its topics.
  var replicationFactor: Int?
  /// Tells the present request that a partition has become active or its turn is over; with a reason if the client is to go elsewhere.
  var onChange: ((EndUnconfirmed?) -> Void)?
  /// nil unless the session is implicit: its client knows nothing of it.
  var translator: FullFetchTranslator?
  private var conditions: Conditions?
  private var lastReview = NIODeadline.distantPast
  /// Its topics at the last review. One that is deleted and restored under another name in one step keeps its offsets, and wakes nobody.
  private var topicIDs: [TopicName: TopicID] = [:]
  private var isClosed = false

  init(id: Int32, owner: UsageScope?, team: FetchSessionBudget.Team, usesTopicIDs: Bool) {
    self.id = id
    self.owner = owner
    self.team = team
    state = State(usesTopicIDs: usesTopicIDs)
  }

  func begin(_ request: FetchRequest, isOpening: Bool = false) -> Turn {
    cancel(state.begin(request))
    onChange.take()?(nil)
    return Turn(session: self, isOpening: isOpening, nextEpoch: state.epoch)
  }

  func close() {
    isClosed = true
    activateAll()
    onChange.take()?(nil)
  }

  /// Activates the quiet partitions if a full Fetch might now get another answer for them. Call it when a request begins.
  func review(under new: Conditions, for caller: Caller, broker: Broker) {
    if exchange(&conditions, with: new) != new { activateAll() }
    guard broker.environment.now >= lastReview + Self.reviewInterval else { return }
    lastReview = broker.environment.now
    let topics = state.topics.keys.compactMap { $0.name(in: broker.catalog).flatMap(broker.catalog.lookUp) }
    replicationFactor = topics.compactMap(\.settings.listedReplicas).min()
    let ids = Dictionary(topics.map { ($0.name, $0.listedID) }) { first, _ in first }
    let isDenied = topics.contains { !broker.gate.allows(.readTopic, on: $0.name.rawValue, to: caller) }
    if exchange(&topicIDs, with: ids) != ids || isDenied { activateAll() }
  }

  /// A request that has waited through an election has to tell the client of it.
  func review(term: Int32) { if term != conditions?.term { activateAll() } }

  func activateAll() { cancel(state.activateAll()) }

  func takeActive() -> [FetchRequest.Topic] { state.takeActive() }

  /// Leaves out of a response what the client knows. It has to be made in this turn of the event loop, or a change could be missed.
  ///
  /// - Parameter partition: finds the partition of a result by its position in the response.
  func reduce(_ response: inout FetchRequest.Response, readsCommitted: Bool, partition: (Int) -> Partition?) {
    response.topics = state.answer(response.topics, readsCommitted: readsCommitted) { key, position in
      guard let partition = partition(position) else { return nil }
      return (partition, partition.whenChanged { [weak self] in self?.changed(key, sendingAway: $0) })
    }
    if let expanded = translator?.expand(response.topics) {
      response.topics = expanded
    } else {
      response.sessionID = id
    }
  }

  private func changed(_ key: State.Key, sendingAway reason: EndUnconfirmed?) {
    guard let watch = state.activate(key) else { return }
    watch.partition.cancel(watch.waiter)
    onChange?(reason)
  }

  private func cancel(_ watches: [Watch]) { for watch in watches { watch.partition.cancel(watch.waiter) } }
}

extension FetchedTopic {
  /// nil: no topic has its ID.
  func name(in catalog: Catalog) -> String? { id == .none ? name : catalog.name(of: TopicID(id))?.rawValue }
}
