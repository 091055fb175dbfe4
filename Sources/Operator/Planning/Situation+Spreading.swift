import KubernetesClient

/// Applies the scheduler's rule for strict spread constraints to the log's own pods.
extension Situation {
  /// Whether a server's next pod on this node would exceed the skew that a constraint allows. A pod that runs there may
  /// do so, since constraints are checked only once, and may have changed or have counted readers.
  func exceedsSkew(_ ordinal: Int, on node: NodeState, as settings: ProgLogSpec.PodSettings) -> Bool {
    let constraints = settings.topologySpreadConstraints?.array ?? []
    let nodes = Array(observation.nodes.values) + observation.otherNodes
    return constraints.contains { constraint in
      // With `matchLabelKeys` the count depends on labels that the next pod does not have yet.
      guard constraint["whenUnsatisfiable"] == "DoNotSchedule", constraint["matchLabelKeys"] == .none,
        let key = constraint["topologyKey"]?.string, let selector = constraint["labelSelector"]
      else { return false }
      guard let domain = node.labels[key] else { return true }
      let eligible = nodes.filter {
        (constraint["nodeAffinityPolicy"] == "Ignore" || $0.isSelected(by: settings))
          && (constraint["nodeTaintsPolicy"] != "Honor" || $0.isTolerated(by: settings))
      }
      let taken = ordinals.filter { $0 != ordinal && selects(selector, $0) }.compactMap { other in
        eligible.first { $0.name == pod(other)?.nodeName }?.labels[key]
      }
      let least = Set(eligible.compactMap { $0.labels[key] }).map { name in taken.count { $0 == name } }.min() ?? 0
      let count = taken.count { $0 == domain } + (selects(selector, ordinal) ? 1 : 0)
      return count - least > constraint["maxSkew"]?.integer ?? 1
    }
  }

  private func selects(_ selector: JSONValue, _ ordinal: Int) -> Bool {
    var labels = builder.metadata(.server, labels: spec.pods.labels, annotations: [:]).labels
    labels[Names.podNameLabel] = .string(podName(ordinal))
    return (selector["matchLabels"]?.object ?? [:]).allSatisfy { labels[$0.key] == $0.value }
      && (selector["matchExpressions"]?.array ?? []).allSatisfy {
        NodeState.holds($0, for: labels[$0["key"]?.string ?? ""]?.string)
      }
  }
}
