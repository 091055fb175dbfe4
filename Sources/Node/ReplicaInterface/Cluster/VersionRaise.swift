package import LogFormat
package import Raft

/// Whether a cluster may begin a version. There is no way back, and a member that cannot do it would be of no use from then on.
package struct VersionRaise: Hashable, Sendable {
  package var version: ClusterVersion
  /// The newest version of each member, as it told the administrator.
  package var supported: [Peer: ClusterVersion]
  /// Whether a member that is down does not count. The entry needs a quorum all the same.
  private var ignoresSilentMembers = false

  package init(version: ClusterVersion, supported: [Peer: ClusterVersion]) {
    self.version = version
    self.supported = supported
  }

  /// The raise that a leader makes unasked. It serves nobody until then, so it does not wait for members that are down.
  package static func toOldestServed(supported: [Peer: ClusterVersion]) -> Self {
    var raise = Self(version: .oldestServed, supported: supported)
    raise.ignoresSilentMembers = true
    return raise
  }

  /// Why not now.
  package enum Refusal: Error, Hashable, Sendable {
    /// This program cannot do it itself, or it is none.
    case unknownVersion(ClusterVersion, newest: ClusterVersion)
    /// There is no way back.
    case lower(than: ClusterVersion)
    case tooOld([NodeID])
    /// Nobody has asked them, or another incarnation of them.
    case unasked([NodeID])
    case unreachable([NodeID])
    /// Members are being changed, or leadership is being handed over.
    case changing
  }

  package enum Failure: Error, Sendable {
    case refused(Refusal)
    case notWritten(ProduceError)
  }

  /// - Parameter status: of the leader.
  package func refusal(in cluster: ClusterVersion, _ status: NodeStatus) -> Refusal? {
    guard version >= .log, version <= status.supportedVersion else {
      return .unknownVersion(version, newest: status.supportedVersion)
    }
    guard version >= cluster else { return .lower(than: cluster) }
    guard status.raft.isConfigurationCommitted, status.raft.transferTarget == nil,
      let members = status.configuration?.members.map(\.peer)
    else { return .changing }
    let silent = status.raft.followers.filter { !$0.isActive }.map(\.peer)
    let unasked = members.filter { supported[$0] == nil && !(ignoresSilentMembers && silent.contains($0)) }
    guard unasked.isEmpty else { return .unasked(unasked.map(\.id)) }
    let old = members.filter { supported[$0].map { $0 < version } ?? false }
    guard old.isEmpty else { return .tooOld(old.map(\.id)) }
    return silent.isEmpty || ignoresSilentMembers ? nil : .unreachable(silent.map(\.id))
  }

  /// Returns a voter of an older release, which can serve clients as the leader while the version stays.
  ///
  /// - Parameter status: of the leader.
  package func olderVoter(_ status: NodeStatus) -> NodeID? {
    status.configuration?.voters.first { supported[$0].map { $0 < version } ?? false }?.id
  }
}

extension ClusterVersion {
  /// Completes a sentence such as "this node serves no reads, because …", for a version before ``oldestServed``.
  package var obsolescence: String {
    "its log has cluster version \(self), and this release serves clients only from version \(Self.oldestServed) on"
  }

  package static let remedyForObsolescence =
    "upgrade all servers to 0.6.0 or later, and run 'logctl cluster upgrade' unless the leader raises the version itself"

  package var refusal: String { "this node serves no clients, because \(obsolescence): \(Self.remedyForObsolescence)" }
}

extension VersionRaise.Refusal: CustomStringConvertible {
  package var description: String {
    switch self {
    case .unknownVersion(let version, let newest):
      "there is no cluster version \(version) for this node, which supports 1 to \(newest)"
    case .lower(let present): "the cluster already has version \(present), and there is no way back"
    case .tooOld(let nodes): "\(Self.list(nodes)) run a release that does not support it: upgrade them first"
    case .unasked(let nodes):
      "it is not known which versions \(Self.list(nodes)) support: the members may have changed; try again"
    case .unreachable(let nodes):
      "\(Self.list(nodes)) do not answer the leader: start them, or remove them from the cluster"
    case .changing: "the members or the leader are being changed; try again in a moment"
    }
  }

  private static func list(_ nodes: [NodeID]) -> String { nodes.map(\.name).sorted().joined(separator: ", ") }
}
