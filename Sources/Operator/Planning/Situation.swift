import KubernetesClient
import ProgLogClient

/// An observation, read once for all parts of a plan.
struct Situation {
  let builder: ObjectBuilder
  let observation: Observation
  let cluster: ClusterState
  /// Why the ConfigMap that `spec.acl.configMap` names is not used.
  var accessFault: AccessFault?
  /// Nil if the servers have TLS.
  var exposure: Exposure?
  var oldLog: OldLog?
  /// A sentence about each invalid part of the spec. The resource in `observation` has their last valid values.
  var specFaults: [String] = []
  /// Whether such a value is unknown, and left out.
  var isSpecGuessed = false

  enum AccessFault: Hashable {
    /// It is not there, or lacks a file.
    case missing
    /// With the place and what to do about it.
    case invalid(String)
  }

  var spec: ProgLogSpec { builder.spec }
  var name: String { builder.name }
  var statefulSet: KubernetesObject? { observation.statefulSet }
  /// Pods that are there or are to be.
  var ordinals: Range<Int> { builder.inputs.ordinals }
  /// Pods that the spec keeps.
  var wanted: Range<Int> { 0..<spec.servers }
  /// Those of them that are to vote.
  var voting: Range<Int> { 0..<spec.replicas }

  /// Whether a pod is a member, and is meant to stay a learner.
  func isReader(_ pod: String) -> Bool {
    cluster.member(pod)?.role == .learner
      && ordinal(of: pod).map { wanted.contains($0) && !voting.contains($0) } == true
  }

  func wantedRole(_ ordinal: Int) -> ClusterMember.Role { voting.contains(ordinal) ? .voter : .learner }

  func pod(_ ordinal: Int) -> KubernetesObject? { observation.pod(ordinal) }
  func podName(_ ordinal: Int) -> String { Names.pod(name, ordinal) }
  func ordinal(of pod: String) -> Int? { Names.ordinal(pod, of: name) }

  func reference(pod ordinal: Int) -> ObjectReference { reference(pod: podName(ordinal)) }
  func reference(pod name: String) -> ObjectReference { ObjectReference(type: .pod, name: name) }

  /// One more than the highest ordinal that a member has: so many pods there must be, whatever the spec says. Without an answer
  /// it is what the status remembers, and the pods that are there.
  var memberCeiling: Int {
    let known = cluster.members.isEmpty ? recordedMembers : cluster.members.map(\.identity.name)
    let pods = statefulSet == nil ? observation.all(.pod).map(\.name) : []
    return (known + pods).compactMap { ordinal(of: $0) }.max().map { $0 + 1 } ?? 0
  }

  private var recordedMembers: [String] {
    (observation.status.members ?? []).filter { $0.role != nil }
      .compactMap { $0.name }
  }

  /// The cluster that this log is known to be in, from the servers or from an earlier pass.
  var recordedClusterID: String? { observation.status.clusterID }

  /// On which server, with which volume, the log was to begin.
  var recordedFirstMember: NodeIdentity? {
    let first = observation.status.firstMember
    guard let name = first?.name, let incarnation = first?.incarnation else { return nil }
    return NodeIdentity(name: name, incarnation: incarnation)
  }

  /// The replica count in the StatefulSet's spec; nil when there is no StatefulSet.
  var currentReplicas: Int? { statefulSet.map { Int($0.spec["replicas"]?.integer ?? 1) } }

  /// Whether a server is no member any more. Only a leader's committed configuration is believed.
  func hasLeftCluster(_ ordinal: Int) -> Bool {
    guard let leader = cluster.leader, leader.isConfigurationCommitted, !leader.members.isEmpty,
      cluster.clusterIDs.count == 1 || cluster.clusterIDs.subtracting(abandonedClusterIDs) == [leader.clusterID ?? ""]
    else { return false }
    return cluster.member(podName(ordinal)) == nil
  }
}
