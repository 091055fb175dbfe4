import KubernetesClient

/// Ends a colocation by a restart where a volume can follow its server, and otherwise reports it: a new volume means a
/// copy of the log, so a person decides.
///
/// Only the scheduler knows whether another node has room. The server's claim records the restart before it happens,
/// and until the colocation has ended, so no server is restarted twice for it.
extension Planner {
  /// All voters must have been ready for this long, because a drain of the next node does not wait for the operator's
  /// restart. In seconds.
  static let calmBeforeMove: Int64 = 120

  /// - Parameter others: The other steps for the servers, which come first.
  func colocation(_ situation: Situation, beside others: [Step]) -> [Step] {
    let isAtRest = others.allSatisfy(\.isRefused) && isAtRest(situation)
    guard let found = situation.avoidableColocation else {
      return isAtRest && situation.colocations.isEmpty ? forgetMoves(situation) : []
    }
    let kind = found.domain.rawValue
    let pods = found.ordinals.map(situation.podName).joined(separator: ", ")
    let finding = refuse(
      .quorumColocated, progLog(situation),
      because: "\(kind) \(found.name) holds a quorum (\(pods)), so the log stops if it fails, although there are "
        + "other \(kind)s. \(remedy(for: found, situation))")
    guard isAtRest, isCalm(situation), let ordinal = situation.serverToMove(outOf: found) else { return [finding] }
    return [move(ordinal, outOf: found, situation), finding].compactMap(\.self)
  }

  private func remedy(for found: Colocation, _ situation: Situation) -> String {
    func deletion(_ ordinal: Int) -> String {
      "kubectl -n \(situation.builder.identity.namespace) delete pod \(situation.podName(ordinal))"
    }
    if let ordinal = situation.serverToMove(outOf: found) {
      return "Pod \(situation.podName(ordinal)) can move with its volume, and is restarted once all servers have been "
        + "ready for \(Self.calmBeforeMove) s, and none of their nodes is cordoned"
    }
    if let ordinal = found.ordinals.last(where: { situation.canMove($0, outOf: found) }) {
      return "The scheduler has left it so after a restart. Make room on another \(found.domain.rawValue), and while "
        + "all servers are ready: \(deletion(ordinal))"
    }
    let last = found.ordinals.last ?? 0
    guard situation.volume(last) == nil else { return "To move a server: \(situation.replaceCommand(last))" }
    return "If a server's volume can be used there, move it while all are ready: \(deletion(last)). "
      + "Otherwise: \(situation.replaceCommand(last))"
  }

  private func isAtRest(_ situation: Situation) -> Bool {
    !situation.spec.isHibernated && situation.cluster.changeInFlight == nil
      && Set(situation.soundVoters) == Set(situation.voting.map(situation.podName))
  }

  /// Whether nothing else is about to stop a voter, and each could return to its node.
  private func isCalm(_ situation: Situation) -> Bool {
    situation.voting.allSatisfy { ordinal in
      let since = situation.pod(ordinal)?.readinessChange
      return since.map { situation.observation.time - $0 >= Self.calmBeforeMove } != false
        && !mayStop(ordinal, situation) && !situation.mayLoseClaim(ordinal) && situation.closedNode(ordinal) == nil
    }
  }

  private func move(_ ordinal: Int, outOf found: Colocation, _ situation: Situation) -> Step? {
    guard let pod = situation.pod(ordinal), let claim = situation.claim(ordinal) else { return nil }
    let why = "\(found.domain.rawValue) \(found.name) holds a quorum, and Pod \(pod.name) can move with its volume"
    guard claim.movedPod == pod.uid else { return note(pod.uid, on: claim, because: why, situation) }
    var step = roll(pod, why, situation)
    if case .restart = step.action { step.reason = .spreading }
    return step
  }

  private func forgetMoves(_ situation: Situation) -> [Step] {
    situation.voting.compactMap(situation.claim).filter { $0.movedPod != nil }.map {
      note("", on: $0, because: "no node or zone holds a quorum any more", situation)
    }
  }

  private func note(_ podUID: String, on claim: KubernetesObject, because: String, _ situation: Situation) -> Step {
    let desired = situation.builder.claim(of: claim, mark: claim.replacementMark, move: podUID)
    return Step(action: .change(desired), object: desired.reference, reason: .spreading, because: because)
  }
}

extension Situation {
  /// The server to restart. There is none once a restart has left a server among the quorum.
  func serverToMove(outOf found: Colocation) -> Int? {
    let noted = found.ordinals.filter { claim($0)?.movedPod != nil }
    guard noted.allSatisfy({ claim($0)?.movedPod == pod($0)?.uid }) else { return nil }
    let movable = found.ordinals.filter { canMove($0, outOf: found) }
    return movable.first(where: noted.contains) ?? movable.last { podName($0) != cluster.leaderPod } ?? movable.last
  }

  /// Whether a node with fewer voters around it would take a server with its volume.
  fileprivate func canMove(_ ordinal: Int, outOf found: Colocation) -> Bool {
    // A host path without node affinity seems to be everywhere, and is empty on every other node.
    guard let volume = volume(ordinal),
      volume.spec["hostPath"]?.object == nil || volume.spec["nodeAffinity"]?.object != nil
    else { return false }
    let home = place(ordinal)
    return openNodes(for: ordinal, comparedTo: home).contains { node in
      node.reaches(volume) && found.domain.name(of: Place(node)) != nil
        && isCrowded(ordinal, at: home, comparedTo: Place(node), in: [found.domain])
    }
  }
}
