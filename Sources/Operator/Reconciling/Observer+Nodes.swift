import KubernetesClient

extension Observer {
  /// Reads the servers' nodes, and others if the servers may have to spread.
  func readNodes(
    _ outline: Situation, _ planner: Planner, in observation: inout Observation
  ) async throws(KubernetesError) {
    let time = observation.time
    for ordinal in outline.ordinals {
      guard let name = outline.nodeName(ordinal) else { continue }
      let isAtRest = outline.pod(ordinal)?.isReady == true && !planner.mayStop(ordinal, outline)
      let lifetime = isAtRest ? NodeCache.lifetime : NodeCache.urgentLifetime
      observation.nodes[name] = try await nodeCache.nodes(.named(name), lifetime: lifetime, at: time, from: api).first
    }
    let located = Situation(builder: outline.builder, observation: observation, cluster: outline.cluster)
    for colocation in located.colocations {
      let selector = colocation.selectorOfAlternatives(outline.nextPod(0))
      observation.otherNodes += try await nodeCache.nodes(.sample(labelSelector: selector), at: time, from: api)
    }
  }
}
