import Broker
import KafkaProtocol
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface

/// The shell of ``ReaderPlacement`` on a leader and of ``GuestList`` on a follower, with the roll calls between them. It runs on the
/// node's event loop.
final class ConsumerMoves {
  /// A dozen roll calls fit into the time after which a silent follower loses its consumers.
  static let checkInterval = TimeAmount.milliseconds(250)
  /// A follower gets no consumers if its last answer is older.
  private static let answerLifetime = TimeAmount.seconds(2)
  /// A follower that has refused a roll call may be down.
  private static let retryInterval = TimeAmount.seconds(1)

  var load: LeaderLoad
  var placement: ReaderPlacement
  var guests = GuestList()
  private let busyBytes: Int
  private let broker: Broker
  private let forwarder: (any KafkaForwarder)?
  private let metrics: KafkaMetrics
  private let logger: Logger
  private var term: Term?
  private var answers: [Int32: (time: NIODeadline, bytesInFlight: Int)] = [:]
  /// It is in the distant future while a roll call is under way.
  private var nextRollCalls: [Int32: NIODeadline] = [:]

  init(_ broker: Broker, busyBytes: Int, forwarder: (any KafkaForwarder)?, metrics: KafkaMetrics, logger: Logger) {
    load = LeaderLoad(busyBytes: busyBytes)
    placement = ReaderPlacement(busyBytes: busyBytes)
    self.busyBytes = busyBytes
    self.broker = broker
    self.forwarder = forwarder
    self.metrics = metrics
    self.logger = logger
  }

  private var now: NIODeadline { broker.environment.now }

  /// It is at least 64 KiB, below which requests cost more than their bytes.
  var largestAnswerToGuest: Int { guests.leastRate(at: now).map { max($0, busyBytes / 16) } ?? .max }

  func answersRollCalls(_ follower: Int32) -> Bool { answers[follower] != nil }

  func isRecalled(_ client: String) -> Bool { placement.isRecalled(client) || guests.isRecalled(client, at: now) }

  func connectionEnded(_ connection: Int) {
    placement.remove(connection)
    guests.remove(connection)
  }

  /// Call it every ``checkInterval``.
  func check() {
    // A new term fences every consumer, which then begins at the leader.
    if exchange(&term, with: broker.termAsLeader) != term {
      load = LeaderLoad(busyBytes: busyBytes)
      placement = ReaderPlacement(busyBytes: busyBytes)
    }
    let now = now
    let capacity = load.capacity
    answers = answers.filter { now < $0.value.time + Self.answerLifetime }
    load.reviewDemand(
      bytesInFlight: answers.values.reduce(placement.bytesInFlight(capacity: capacity, at: now)) {
        $0 + $1.bytesInFlight
      },
      at: now)
    let recalls = placement.review(
      isBusy: load.isBusy(at: now), isCrowded: load.isCrowded(at: now), capacity: capacity, at: now)
    for recall in recalls { report(recall) }
    guard load.isBusy(at: now) || placement.isActive else { return }
    let status = broker.cluster.nodeStatus
    for (member, number) in zip(status.configuration?.members ?? [], KafkaCluster(status, addresses: [:]).replicas)
    where member.peer != status.peer && now >= nextRollCalls[number] ?? now {
      callRoll(of: number, at: status.reached[member.peer] ?? member.address)
    }
  }

  private func callRoll(of follower: Int32, at address: String) {
    var call = placement.rollCall(for: follower, capacity: load.capacity)
    call.isLeaderCrowded = load.wasCrowded(at: now)
    let request = ForwardedRequest(
      api: RollCall.api, version: 0, correlation: 0, body: RollCall.encode(call), subject: "", certificateSubject: nil,
      isAdmin: false, address: nil, isExternal: false)
    nextRollCalls[follower] = .distantFuture
    forwarder?.forward(request, to: address) { [self, call] outcome in
      guard case .answered(let bytes) = outcome, let response: RollCall.Response = try? RollCall.decode(bytes) else {
        return nextRollCalls[follower] = now + Self.retryInterval
      }
      nextRollCalls[follower] = nil
      answers[follower] = (now, Int(response.bytesInFlight))
      load.noteServedByFollower(Int(response.servedBytes))
      placement.note(response, to: call, from: follower, at: now)
    }
  }

  private func report(_ recall: ReaderPlacement.Recall) {
    metrics.recalled(recall.cause.rawValue)
    var metadata: Logger.Metadata = ["client": "\(recall.client)", "cause": "\(recall.cause.rawValue)"]
    metadata["broker"] = recall.follower.map { "\($0)" }
    if recall.cause == .silence {
      metadata["what_to_do"] = "if this repeats, check that the client can reach the Kafka port of every member"
    }
    logger.info("recalled Kafka consumers from followers", metadata: metadata)
  }
}
