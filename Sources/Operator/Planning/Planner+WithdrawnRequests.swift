import KubernetesClient

/// Takes back a request for more space that the provider has not met and the spec no longer makes, such as a mistyped size.
extension Planner {
  /// The step that lowers such a request. Kubernetes refuses it before version 1.32.
  func withdrawal(of claim: KubernetesObject, _ situation: Situation) -> Step? {
    guard situation.isWithdrawn(claim) else { return nil }
    let desired = situation.builder.claim(
      of: claim, mark: claim.replacementMark, requesting: situation.lowestRequest(of: claim))
    return Step(
      action: .change(desired), object: desired.reference, reason: .requestLowered,
      because: "it did not get \(claim.requestedSize ?? ""), and spec.storage no longer asks for that")
  }
}

extension Situation {
  /// A request that the claim template does not explain is somebody else's, and stays unless it can never be met.
  func isWithdrawn(_ claim: KubernetesObject) -> Bool {
    guard claim.awaitsProvider, claim.isSizeInfeasible || claim.requestedBytes == recordedSpecBytes else {
      return false
    }
    let limit = spec.storage.growTo.flatMap { Quantity($0)?.whole } ?? 0
    return claim.requestedBytes > max(limit, lowestRequest(of: claim))
  }

  /// Kubernetes lowers a request only to a size above the volume's capacity, so this is at least the next whole Mi.
  fileprivate func lowestRequest(of claim: KubernetesObject) -> UInt64 {
    let mebibyte: UInt64 = 1 << 20
    let size = spec.storage.sizeBytes
    return size > claim.providedBytes ? size : (claim.providedBytes / mebibyte + 1) * mebibyte
  }
}
