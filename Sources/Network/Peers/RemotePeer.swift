import Basics
import NIOCore
import Raft

/// All ways to one peer. Confined to the event loop.
final class RemotePeer {
  /// One for each lane, or none: it is no member.
  var links: [PeerLink] = []
  /// Connections that it dialed, one for each lane.
  private(set) var accepted: [PeerLane: PeerConnection] = [:]
  /// Tracks losses of the messages sent on the data lane.
  var losses = LossEpisode()
  /// Whether the socket of the data lane is about to be asked for its backlog.
  var isBacklogWatched = false
  /// Ends the time that is left to one who is no member any more.
  var retirement: Scheduled<Void>?
  /// That it cannot be reached, and that it refuses, is said once in a while.
  var failures = LogThrottle(interval: .seconds(60))
  var refusals = LogThrottle(interval: .seconds(60))
  private var controlRoute: PeerConnection?
  private var dataRoute: PeerConnection?

  var isUnused: Bool { links.isEmpty && accepted.isEmpty }

  /// The connection that a message takes.
  func route(_ lane: PeerLane) -> PeerConnection? {
    switch lane {
    case .control: controlRoute
    case .data: dataRoute
    }
  }

  /// - Returns: the one whose place it takes.
  func accept(_ connection: PeerConnection, _ lane: PeerLane) -> PeerConnection? {
    defer { updateRoutes() }
    return accepted.updateValue(connection, forKey: lane)
  }

  /// Forgets it, unless another has its place.
  func remove(_ connection: PeerConnection, _ lane: PeerLane) {
    guard accepted[lane] === connection else { return }
    accepted[lane] = nil
    updateRoutes()
  }

  /// Call it when a connection has opened or gone.
  func updateRoutes() {
    var ready: [PeerRoute: PeerConnection] = [:]
    for link in links where link.state.phase == .ready {
      ready[PeerRoute(isDialed: true, lane: link.lane)] = link.connection
    }
    for (lane, connection) in accepted { ready[PeerRoute(isDialed: false, lane: lane)] = connection }
    func route(_ lane: PeerLane) -> PeerConnection? {
      PeerRoute.choose(for: lane) { ready[$0] != nil }.flatMap { ready[$0] }
    }
    controlRoute = route(.control)
    dataRoute = route(.data)
  }
}

/// Two nodes talk over two connections each way, so that a heartbeat never queues behind data.
enum PeerLane: UInt8, CaseIterable, Sendable {
  /// Everything that is small: heartbeats, votes, answers, reads, and the question whether logs match.
  case control = 0
  /// Entries and the starts of logs.
  case data = 1

  init(for message: Message) {
    self =
      switch message {
      case .appendRequest(let request): request.batches.isEmpty ? .control : .data
      case .snapshot, .fedEntries: .data
      default: .control
      }
  }

  var name: String {
    switch self {
    case .control: "control"
    case .data: "data"
    }
  }

  /// The maximum size of a frame on the control lane, in bytes; its messages take some dozens.
  static let maximumControlFrameBytes = 1 << 10
}

/// Which connection a message for a peer takes.
enum PeerRoute: UInt8, CaseIterable, Sendable {
  case dialedControl
  case dialedData
  case acceptedControl
  case acceptedData

  init(isDialed: Bool, lane: PeerLane) {
    self =
      switch lane {
      case .control: isDialed ? .dialedControl : .acceptedControl
      case .data: isDialed ? .dialedData : .acceptedData
      }
  }

  /// The first that is ready. A connection that the peer dialed serves when there is none to it: a learner answers a
  /// leader whose address it does not know yet. What is small may go between data rather than be lost; data never goes
  /// the other way.
  static func choose(for lane: PeerLane, isReady: (PeerRoute) -> Bool) -> PeerRoute? {
    let order: [PeerRoute] =
      switch lane {
      case .control: [.dialedControl, .acceptedControl, .dialedData, .acceptedData]
      case .data: [.dialedData, .acceptedData]
      }
    return order.first(where: isReady)
  }
}

/// When the core hears that entries for a peer may be lost. It then begins to probe, and the probe may be lost as well:
/// to report each loss would be an endless loop. So it hears of a connection that broke, of the first message that is
/// dropped and of none of those after it, and, if there were any, of the connection that can take messages again.
struct LossEpisode: Hashable, Sendable {
  enum Event: Hashable, Sendable {
    case sent
    case dropped
    /// A connection that messages were sent by is gone.
    case broken
    /// There is a new connection.
    case ready
  }

  /// Whether what is lost now was reported already.
  private(set) var isReported = false

  /// - Returns: whether to report.
  mutating func step(_ event: Event) -> Bool {
    switch event {
    case .sent:
      isReported = false
      return false
    case .dropped:
      defer { isReported = true }
      return !isReported
    case .broken:
      isReported = true
      return true
    case .ready:
      defer { isReported = false }
      return isReported
    }
  }
}
