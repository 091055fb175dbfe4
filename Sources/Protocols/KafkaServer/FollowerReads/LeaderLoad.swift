import NIOCore

/// Tells whether consumers fill the leader's link or event loop, or would if they all read from it. It is a value.
///
/// The capacity of a link is not known, but a full one has a queue that never empties, as CoDel observes (RFC 8289). Heartbeats
/// wait in that queue, and a busy loop delays them too. Where a scheduler lets small flows pass, the entries still wait.
struct LeaderLoad {
  private struct Window {
    let start: NIODeadline
    var bytes = 0

    func bytesPerSecond(at now: NIODeadline) -> Int {
      bytes * 1000 / max(1, Int((now - start).nanoseconds / 1_000_000))
    }
  }

  /// A round to a quorum has waited in a queue if it takes this much longer than the quickest one of the term.
  private static let queueDelay = TimeAmount.milliseconds(10)
  /// The queue must stand for this long, so that a burst moves nobody.
  private static let standingTime = TimeAmount.seconds(2)
  /// The consumers' demand is averaged over this time, which covers the pause that a move causes.
  private static let demandTime = TimeAmount.seconds(4)
  /// While something else keeps a queue standing, there is room for only one part in so many of the capacity.
  private static let crowdedParts = 4
  /// A full link has gaps this long if its producers wait for consumers at a member that lags.
  private static let crowdedMemory = TimeAmount.seconds(15)
  /// Only a trial shows that a link has become faster. It begins after this time without a queue, which doubles if the trial fails.
  private static let shortestMemory = TimeAmount.minutes(1)
  private static let longestMemory = TimeAmount.minutes(16)

  private let busyBytes: Int
  private var quickestRound: TimeAmount?
  /// Counts the answers made in the last ``standingTime``, and those that have also arrived since the queue began.
  private var queue: (served: Window, delivered: Window)?
  private var demand = Window(start: .distantPast)
  private var busyUntil = NIODeadline.distantPast
  private var crowdedUntil = NIODeadline.distantPast
  private var memory = shortestMemory
  /// The bytes a second that consumers have got from the busy leader.
  private(set) var capacity = 0

  /// - Parameter busyBytes: consumers are not the cause of a queue unless they get so many in ``standingTime``.
  init(busyBytes: Int) { self.busyBytes = busyBytes }

  func isBusy(at now: NIODeadline) -> Bool { now < busyUntil }

  /// Whether a queue is standing at present.
  func isCrowded(at now: NIODeadline) -> Bool { queue.map { now - $0.delivered.start >= Self.standingTime } ?? false }

  /// Whether a queue has stood in the last seconds. Unlike ``isCrowded(at:)``, this outlasts a single quick round.
  func wasCrowded(at now: NIODeadline) -> Bool { now < crowdedUntil }

  mutating func noteServed(_ bytes: Int) {
    queue?.served.bytes += bytes
    demand.bytes += bytes
  }

  mutating func noteServedByFollower(_ bytes: Int) { demand.bytes += bytes }

  /// An answer has arrived when its consumer asks again.
  mutating func noteDelivered(_ answer: FetchPulse.Answer) {
    if let start = queue?.delivered.start, answer.time >= start { queue?.delivered.bytes += answer.bytes }
  }

  /// - Parameter areEntriesLate: an entry was not committed between two rounds.
  mutating func noteRound(took time: TimeAmount, areEntriesLate: Bool, at now: NIODeadline) {
    let quickest = min(time, quickestRound ?? time)
    quickestRound = quickest
    guard areEntriesLate || time - quickest >= Self.queueDelay else { return queue = nil }
    guard let (served, delivered) = queue else { return queue = (Window(start: now), Window(start: now)) }
    guard now - served.start >= Self.standingTime else { return }
    queue?.served = Window(start: now)
    if !isBusy(at: now) {
      guard served.bytes >= busyBytes else { return }
      let isRelapse = busyUntil != .distantPast && now < busyUntil + Self.shortestMemory
      memory = isRelapse ? min(memory * 2, Self.longestMemory) : Self.shortestMemory
      capacity = Window(start: served.start, bytes: busyBytes).bytesPerSecond(at: now)
      demand = Window(start: now)
    }
    capacity = max(capacity, delivered.bytesPerSecond(at: now))
    busyUntil = now + memory
    crowdedUntil = now + Self.crowdedMemory
  }

  /// Ends the busy time once all members together send consumers less than the leader did alone.
  ///
  /// - Parameter bytesInFlight: the size of the answers that are on their way, which may have been made before this window.
  mutating func reviewDemand(bytesInFlight: @autoclosure () -> Int, at now: NIODeadline) {
    guard isBusy(at: now), now - demand.start >= Self.demandTime else { return }
    demand.bytes += bytesInFlight()
    if demand.bytesPerSecond(at: now) < capacity / (isCrowded(at: now) ? Self.crowdedParts : 1) { busyUntil = now }
    demand = Window(start: now)
  }
}
