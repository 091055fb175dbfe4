import KubernetesClient

/// The volumes that were kept for a ProgLog that has been deleted since. No finalizer holds a ProgLog, so the volumes'
/// notes and the remaining claims are all that is known.
extension Planner {
  /// The steps for those of this log's name. It may have gone on with the earlier log's claims, and then need them.
  func earlierVolumes(_ situation: Situation) -> [Step] {
    situation.earlierVolumes.compactMap { kept in
      if let step = kept.endOfReservation { return step }
      guard situation.voting.allSatisfy(situation.isEstablished) else { return nil }
      return kept.release(because: "a later log of that name has all its servers")
    }
  }

  /// Keeps a new StatefulSet from making claims while Kubernetes would bind a volume of an earlier log to one.
  func heldBackByEarlierVolumes(_ step: Step, _ situation: Situation) -> Step {
    let reserved = situation.earlierVolumes.first(where: \.isReserved)
    return heldBack(
      step, by: reserved.map { "\($0.reference) of an earlier log must be out of its claims' reach first" })
  }
}

extension KeptVolume {
  /// The step while no ProgLog has its name. The volume goes the way of the other servers' volumes: it gets its own
  /// reclaim policy back when their claims are gone.
  /// - Parameter claims: The names of the claims that the servers have left.
  func stepWithoutLog(claims: [String]) -> Step? {
    if let step = endOfReservation { return step }
    return claims.allSatisfy { $0 == claimName } ? release(because: "its log and the other claims were deleted") : nil
  }

  func release(because cause: String) -> Step {
    Step(
      action: .patchVolume(patchToLetGo), object: reference, reason: .volumeReleased,
      because: "\(cause), so it follows its own reclaim policy again")
  }

  fileprivate var endOfReservation: Step? {
    guard isReserved else { return nil }
    return Step(
      action: .patchVolume(patchToEndReservation), object: reference, reason: .volumeKept,
      because: "its log was deleted while it was being taken back, and no later claim may get it")
  }
}

extension Situation {
  /// Those that are kept for this log, or for an earlier one of its name whose cluster it has continued.
  var keptVolumes: [KeptVolume] { observation.keptVolumes.map(KeptVolume.init).filter(isOwn) }

  fileprivate var earlierVolumes: [KeptVolume] { observation.keptVolumes.map(KeptVolume.init).filter { !isOwn($0) } }

  private func isOwn(_ kept: KeptVolume) -> Bool {
    kept.logUID == observation.resource.uid || kept.clusterID != nil && kept.clusterID == recordedClusterID
  }
}
