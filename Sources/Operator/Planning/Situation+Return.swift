import KubernetesClient

/// Tells whether a server that is stopped could run again as it does now, which is the way back from any change.
extension Situation {
  /// The placement of a server's present pod, with what admission has added.
  func presentPod(_ ordinal: Int) -> ProgLogSpec.PodSettings { .init(placing: pod(ordinal)?.spec ?? [:]) }

  /// Whether a server's volume and the other nodes have to be known before it is stopped.
  func mayNotReturn(_ ordinal: Int) -> Bool { refusingNode(ordinal) != nil || closedNode(ordinal) != nil }

  /// Why a server must not be stopped, with the remedy.
  func obstacle(toRestarting ordinal: Int) -> String? {
    if pod(ordinal)?.annotations[Names.restartAnywayAnnotation] == "true" { return nil }
    if !observation.absent.isEmpty, let missing = sourcesOfNextPod.first(where: observation.absent.contains) {
      return "its new pod needs \(missing), which does not exist: create it, or correct the spec"
    }
    // The log is down while its only voter is tried, so a failure that can be foreseen is not waited for.
    if !canGoBack(ordinal) || voting == ordinal..<ordinal + 1 { return obstacle(toReturning: ordinal) }
    // A move to other nodes is a change of the spec and then a replacement, which needs all other servers.
    if let node = closedNode(ordinal), !node.isSelected(by: nextPod(ordinal)),
      volume(ordinal).map(node.isOnlyPlace) == true
    {
      return "its volume is on node \(node.name), which its new nodeSelector or affinity excludes: change that, or "
        + "move it with \(replaceCommand(ordinal))"
    }
    guard let node = refusingNode(ordinal) else { return nil }
    let hasAlternative = knownNodes.contains { other in
      takes(other, ordinal, as: presentPod(ordinal)) && volume(ordinal).map(other.reaches) == true
        && !isCrowded(ordinal, at: Place(other), comparedTo: place(ordinal))
    }
    return hasAlternative ? nil : obstacle(on: node, withVolume: true)
  }

  /// The ConfigMaps and Secrets that a pod needs if it is restarted now.
  var sourcesOfNextPod: [ObjectReference] {
    let stored = rollout.flatMap { $0.isAdvancing ? $0.wanted : nil } ?? statefulSet.map(StoredTemplate.init)
    return (stored?.sources ?? []).sorted { $0.description < $1.description }
  }

  /// Why a server's next pod might find no node, with the remedy.
  func obstacle(toReturning ordinal: Int, withVolume: Bool = true) -> String? {
    guard let node = closedNode(ordinal) else { return nil }
    let others = openNodes(for: ordinal, comparedTo: place(ordinal))
    let hasAlternative = others.contains { !withVolume || volume(ordinal).map($0.reaches) == true }
    return hasAlternative ? nil : obstacle(on: node, withVolume: withVolume)
  }

  private func obstacle(on node: NodeState, withVolume: Bool) -> String {
    let state =
      node.isCordoned
      ? "is cordoned"
      : node.health == .ready
        ? "does not suit its resources, nodeSelector, affinity, tolerations or topologySpreadConstraints"
        : "is not ready"
    return "its node \(node.name) \(state), and no other is known to take it\(withVolume ? " with its volume" : "") "
      + "apart from the other voters: change that, add a node, or replace the server"
  }

  /// After a move that was given up halfway, the former template is for other nodes than some servers have.
  private func canGoBack(_ ordinal: Int) -> Bool {
    guard let rollout, rollout.isAdvancing, let former = rollout.fallback.stored.template["spec"] else { return false }
    let node = nodeName(ordinal).flatMap { observation.nodes[$0] }
    return !voting.contains(ordinal) || node?.isSelected(by: .init(placing: former)) != false
  }

  private func refusingNode(_ ordinal: Int) -> NodeState? {
    pod(ordinal)?.nodeName.flatMap { observation.nodes[$0] }.flatMap {
      takes($0, ordinal, as: presentPod(ordinal)) ? nil : $0
    }
  }
}

extension ProgLogSpec.PodSettings {
  /// The fields of a pod's spec that decide where it can run.
  init(placing pod: JSONValue) {
    self.init()
    let server = pod["containers"]?.array?.first(where: \.isServer)
    resources.requests = (server?[path: "resources", "requests"]?.object ?? [:]).compactMapValues(\.string)
    resources.limits = (server?[path: "resources", "limits"]?.object ?? [:]).compactMapValues(\.string)
    nodeSelector = (pod["nodeSelector"]?.object ?? [:]).compactMapValues(\.string)
    affinity = pod["affinity"]
    tolerations = pod["tolerations"]
    topologySpreadConstraints = pod["topologySpreadConstraints"]
  }
}
