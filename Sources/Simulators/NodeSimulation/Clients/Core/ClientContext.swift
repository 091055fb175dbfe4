import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// The context that the clients of a run share: the world, the checks, and their pace.
final class ClientContext {
  let world: any ClientWorld
  let reporter: CheckReporter
  let records: RecordChecker
  let groups: GroupChecker
  let owners: OwnerChecker
  let leaders: LeaderChecker
  let progress: ProgressChecker
  /// Whether the world has lowered the bound of the producer table so far that the clients reach it.
  let isProducerTableSmall = TopicProducers.simulatedLimit != nil
  /// The longest pause of a client between two things that it does, in milliseconds.
  private let longestPause: Int
  /// One in so many requests times out almost at once, so that retries meet their first copies without any fault.
  private let earlyTimeoutOdds: Int
  /// The percentage of the members that speak the consumer protocol.
  let consumerProtocolPercent: Int

  /// The ID of each ``WorkloadTopic``, by name.
  var topicIDs: [String: KafkaID] = [:]
  /// The keys that producers write to the compacted topic at present.
  var priceKeys: [UInt8] = [0, 1, 2, 3, 4]
  /// A partition may exist that ``records`` does not list yet.
  var isAddingPartition = false
  /// The keys of the records in `orders` and `events`; empty: they have none.
  var jobKeys: [UInt8?] = []
  var codec = TopicCodec.none
  /// Whether a topic that clients use may be deleted for a while.
  var deletesTopics = false
  /// While it is set, clients neither lose packets nor time out early.
  var isPreparing = false
  private(set) var isFinishing = false
  /// The clients that have not closed, in the order of their creation.
  private(set) var running: [(name: String, activity: () -> String)] = []
  private var onFinishing: [() -> Void] = []
  private var onIdle: (() -> Void)?
  private var clientCount = 0

  init(_ world: any ClientWorld) {
    self.world = world
    reporter = CheckReporter(world)
    (records, groups, leaders) = (RecordChecker(reporter), GroupChecker(reporter), LeaderChecker(reporter))
    owners = OwnerChecker(reporter)
    progress = ProgressChecker(reporter)
    longestPause = [100, 200, 400][world.random(below: 3)]
    earlyTimeoutOdds = [6, 20, 1000][world.random(below: 3)]
    consumerProtocolPercent = [0, 50, 100, 100][world.random(below: 4)]
  }

  // MARK: Chance

  func oneIn(_ odds: Int) -> Bool { world.random(below: odds) == 0 }

  func random(in range: ClosedRange<Int>) -> Int { range.lowerBound + world.random(below: range.count) }

  func pick<Element>(_ elements: [Element]) -> Element { elements[world.random(below: elements.count)] }

  func milliseconds(_ range: ClosedRange<Int>) -> TimeAmount {
    .microseconds(Int64(random(in: range.lowerBound * 1000...range.upperBound * 1000)))
  }

  func pause(then next: @escaping () -> Void) { world.schedule(in: milliseconds(0...longestPause), next) }

  /// - Parameter wait: how long the node may hold the request.
  func requestTimeout(wait: TimeAmount) -> TimeAmount {
    hasOwnFaults && oneIn(earlyTimeoutOdds) ? milliseconds(0...8) : wait + milliseconds(200...700)
  }

  /// Whether a request reaches its node only after its client has gone on without it.
  func losesPacket() -> Bool { hasOwnFaults && oneIn(2 * earlyTimeoutOdds) }

  private var hasOwnFaults: Bool { !isPreparing && !isFinishing && !progress.isRequired }

  // MARK: Clients

  var unfinished: String { running.map { "\($0.name) (\($0.activity()))" }.joined(separator: ", ") }

  /// - Returns: a name that no other client has.
  func register(_ role: String, activity: @escaping () -> String) -> String {
    clientCount += 1
    running.append(("\(role)-\(clientCount)", activity))
    return "\(role)-\(clientCount)"
  }

  func unregister(_ name: String) {
    running.removeAll { $0.name == name }
    notifyIfIdle()
  }

  func whenFinishing(_ action: @escaping () -> Void) { if isFinishing { action() } else { onFinishing.append(action) } }

  /// Tells the clients to end what they have begun.
  func finish(whenIdle next: @escaping () -> Void) {
    (isFinishing, onIdle) = (true, next)
    for action in onFinishing { action() }
    onFinishing = []
    notifyIfIdle()
  }

  private func notifyIfIdle() {
    guard running.isEmpty, let onIdle else { return }
    self.onIdle = nil
    world.schedule(in: .zero, onIdle)
  }
}
