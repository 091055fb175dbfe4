import LogFormat
import Logging
import NIOCore
import ProgLogClient
import Raft
import ReplicaInterface
import ServiceLifecycle

/// On a leader whose cluster is too old to be served: asks the members what they support, and raises the version.
struct VersionRaiser: Service {
  /// Clients wait for the raise, so a new leader should not wait much longer than for its election.
  private static let checkInterval = Duration.milliseconds(250)
  /// A member that hangs delays the raise by this.
  private static let callTimeout = Duration.seconds(2)
  /// After a refusal, only an administrator or an election can change the outcome.
  private static let retryInterval = Duration.seconds(2)

  let control: any ClusterControl
  let calls: NodeCalls
  let logger: Logger

  func run() async throws {
    do { try await cancelWhenGracefulShutdown { try await raiseWhenLeading() } } catch is CancellationError {
      // As asked.
    }
    try? await gracefulShutdown()
  }

  private func raiseWhenLeading() async throws {
    var reported: String?
    while true {
      try await Task.sleep(for: Self.checkInterval)
      let status = try await control.eventLoop.submit { control.nodeStatus }.get()
      guard status.clusterVersion < .oldestServed else { return }
      guard status.raft.role.role == .leader, status.raft.hasCommittedInTerm else { continue }
      guard let obstacle = await attempt(.toOldestServed(supported: await supportedVersions(status)), status) else {
        return logger.notice("raised the cluster's version", metadata: ["version": "\(ClusterVersion.oldestServed)"])
      }
      if exchange(&reported, with: obstacle) != obstacle {
        logger.warning("cannot raise the cluster's version yet", metadata: ["why": "\(obstacle)"])
      }
      try await Task.sleep(for: Self.retryInterval)
    }
  }

  /// Returns why the version stays.
  private func attempt(_ raise: VersionRaise, _ status: NodeStatus) async -> String? {
    // A stream, unlike a continuation, ends with its task: a node without a quorum can still shut down.
    let (results, sink) = AsyncStream.makeStream(of: Result<Void, VersionRaise.Failure>.self)
    control.eventLoop.execute { control.raiseVersion(raise) { sink.yield($0) } }
    switch await results.first(where: { _ in true }) {
    case .success: return nil
    case .failure(.notWritten(let error)): return "\(error)"
    case .failure(.refused(let refusal)):
      if let voter = raise.olderVoter(status) {
        control.eventLoop.execute { control.transferLeadership(to: voter) { _ in } }
      }
      return "\(refusal)"
    case nil: return "\(ProduceError.shuttingDown)"
    }
  }

  /// Leaves out the members that do not answer.
  private func supportedVersions(_ status: NodeStatus) async -> [Peer: ClusterVersion] {
    await withTaskGroup { tasks in
      for peer in status.raft.followers.map(\.peer) {
        guard let address = status.rpcAddress(of: peer) else { continue }
        tasks.addTask { (peer, try? await calls.status(of: address, timeout: Self.callTimeout)) }
      }
      var supported = [status.peer: status.supportedVersion]
      // Another incarnation of a node may answer at its address.
      for await case (let peer, let report?) in tasks where report.identity == NodeIdentity(peer) {
        supported[peer] = ClusterVersion(rawValue: report.supportedVersion)
      }
      return supported
    }
  }
}
