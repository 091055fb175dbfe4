import LogFormat
import NIOCore
import Raft
import ReplicaInterface

/// The shell of ``MemberClocks``. Every member asks the voters, so that it knows their time before it comes to lead.
struct ClockReader {
  /// A member's new settings count after this long at most.
  private static let interval = TimeAmount.seconds(10)
  /// Between rounds while a connected member has not answered.
  private static let retryInterval = TimeAmount.seconds(1)
  private static let askTimeout = Duration.seconds(3)

  /// A change of any of these is a reason for a round.
  private struct Trigger: Equatable {
    var members: [Peer]
    var role: RoleSummary
    /// All clocks may have been set, or this machine suspended.
    var hasProblem: Bool
  }

  private let files: NodeFiles
  private var lastTrigger: Trigger?
  private var nextRound = NIODeadline.distantPast

  init(files: NodeFiles) { self.files = files }

  mutating func readClocks() async throws {
    let status = try await files.nodeStatus()
    // A leader knows a learner's clock by the time that it promotes it.
    let members = (status.configuration?.members ?? []).filter {
      ($0.role == .voter || status.raft.role.role == .leader) && $0.peer != status.peer
        && status.reached[$0.peer] != nil
    }
    let trigger = Trigger(members: members.map(\.peer), role: status.raft.role, hasProblem: status.clockProblem != nil)
    guard trigger != lastTrigger || nextRound <= files.now else { return }
    lastTrigger = trigger
    let isComplete = await withTaskGroup(of: Bool.self) { [files] tasks in
      for member in members {
        tasks.addTask { await Self.read(member.peer, at: status.rpcAddress(of: member.peer) ?? member.address, files) }
      }
      return await tasks.reduce(true) { $0 && $1 }
    }
    nextRound = files.now + (isComplete ? Self.interval : Self.retryInterval)
  }

  private static func read(_ peer: Peer, at address: String, _ files: NodeFiles) async -> Bool {
    let replica = files.replica
    let asked = replica.uptime
    guard let report = try? await files.members.report(from: address, timeout: askTimeout),
      report.incarnation == peer.incarnation.hexadecimal
    else { return false }
    let span = asked...replica.uptime
    replica.eventLoop.execute {
      replica.changeClocks { $0.note(report, of: peer, during: span) }
      replica.reviewClock()
    }
    // A slow answer says little about the clock.
    return span.upperBound - asked < QuorumTime.tolerance / 2
  }
}
