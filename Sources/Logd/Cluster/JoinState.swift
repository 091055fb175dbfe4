import Broker
import Raft
import ReplicaInterface

/// Decides the next step of a node that should be a member of a cluster.
///
/// A node that was a member and was removed does not ask to come back: its removal was meant. Its own log may not
/// tell, for who is removed while it is down gets no entry that says so. So it says that it was a member, and is then
/// told, instead of added.
struct JoinState {
  enum Step: Equatable {
    /// Ask the leader.
    case ask(wasMember: Bool)
    /// Nothing; look again in a while.
    case look
    /// It is what it wants to be, or cannot become that by asking.
    case rest
  }

  /// A member that hears of no leader for so long after its start finds out whether it still is one: ten election
  /// time-outs, in which a cluster with a quorum has long elected one.
  static let maximumSilence = Duration.seconds(10)

  /// For gossip, which tells RPC addresses: an address to join may be one of gossip's, where nobody speaks gRPC.
  private static let headStart = Duration.seconds(1)

  /// The role that the node requests. Asking to be a learner changes no member's role.
  let role: Member.Role
  private let mode: MembershipMode
  private var memory = MembershipMemory()
  /// Whether it has heard from a leader since its start.
  private var wasLed = false
  private var hasRested = false
  /// The leader has answered for good while the node's log had this configuration, which may be an old one.
  private var settled: Raft.Configuration??

  init(role: Member.Role, mode: MembershipMode = .auto) {
    self.role = mode == .managed ? .learner : role
    self.mode = mode
  }

  /// - Parameter elapsed: since the first look.
  mutating func next(_ status: NodeStatus, elapsed: Duration) -> Step {
    let step = step(status, elapsed: elapsed)
    if step == .rest { hasRested = true }
    return step
  }

  private mutating func step(_ status: NodeStatus, elapsed: Duration) -> Step {
    // Its port is not bound yet.
    guard !status.address.isEmpty else { return .look }
    memory.remember(status)
    if status.raft.role.leader != nil { wasLed = true }
    guard settled != .some(status.configuration) else { return .rest }
    settled = nil
    guard let member = status.configuration?[status.peer] else {
      return mode == .managed ? .rest : .ask(wasMember: memory.wasMember)
    }
    let isAsWanted = member.address == status.address && (member.role == .voter || role == .learner)
    if isAsWanted {
      if wasLed || mode == .managed { return .rest }
      if elapsed < Self.maximumSilence { return .look }
    }
    return .ask(wasMember: memory.wasMember)
  }

  /// A leader has said that the node is a member.
  mutating func toldMember() { memory.toldMember() }

  /// A leader has said that the node is what it wants to be, or was removed. It asks again only once its members change.
  mutating func settle(_ status: NodeStatus) { settled = .some(status.configuration) }

  /// Returns the addresses of the nodes that may lead, or know who does. Without gossip, a node asks only if it was told to join, and
  /// only until it has joined, so that the role that an administrator gives it lasts.
  ///
  /// - Parameters:
  ///   - seen: the nodes that are alive in gossip. Their addresses are newer than those in the log.
  ///   - given: the addresses to join.
  func contacts(seen: [JoinRequest], given: [String], _ status: NodeStatus, elapsed: Duration) -> [String] {
    let gossiped = seen.filter {
      $0.peer != status.peer && $0.clusterID != nil && $0.clusterID == status.clusterID ?? $0.clusterID
    }
    let given = hasRested || elapsed < Self.headStart ? [] : given
    guard !gossiped.isEmpty || !given.isEmpty else { return [] }
    let members = status.configuration?.members.filter { $0.peer != status.peer } ?? []
    var known: Set<String> = []
    return (gossiped.map(\.address).sorted() + given + members.map(\.address)).filter { known.insert($0).inserted }
  }
}
