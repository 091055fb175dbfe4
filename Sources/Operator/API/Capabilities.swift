import KubernetesClient

/// The features that differ between versions of Kubernetes, as API discovery found them.
struct Capabilities: Sendable, Hashable {
  /// `policy/v1` from 1.21, `policy/v1beta1` before; nil: the cluster has no disruption budgets.
  var disruptionBudget: ResourceType? = .disruptionBudget
  /// `unhealthyPodEvictionPolicy` of disruption budgets: 1.27 and later.
  var hasUnhealthyPodEviction = true
  /// `kubernetes.io/metadata.name` on every namespace: 1.21 and later.
  var hasNamespaceNames = true
  /// The Prometheus operator's.
  var hasPodMonitors = false
  /// The definitions of ProgLogTopic and ProgLogUser are installed.
  var hasTeams = false
  /// That of ProgLogMirror is.
  var hasMirrors = false
  /// That of ProgLogQueue is.
  var hasQueues = false
}
