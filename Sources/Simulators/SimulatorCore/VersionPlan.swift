package import LogFormat

/// The cluster version that a run begins with, and the one that it ends with.
package struct VersionPlan: Hashable, Sendable {
  /// Most runs are those of a new cluster.
  private static let newestPercent = 70
  /// These runs upgrade an older cluster. The remaining ones stay at an older version.
  private static let raisedPercent = 20
  package static let newest = VersionPlan(.newest)

  package var initial: ClusterVersion
  /// The newest version that the nodes support. The run raises the cluster to it.
  package var supported: ClusterVersion

  package init(_ initial: ClusterVersion, raisedTo supported: ClusterVersion? = nil) {
    self.initial = initial
    self.supported = supported ?? initial
  }

  /// - Parameter oldest: the first version that the simulation can run.
  package init(seed: UInt64, oldest: ClusterVersion) {
    var dice = Dice(seed: seed, stream: "versions")
    let percentile: Int = dice.below(100)
    let older = dice.within(Int(oldest.rawValue)...Int(ClusterVersion.newest.rawValue) - 1)
    initial = percentile < Self.newestPercent ? .newest : ClusterVersion(rawValue: UInt32(older))
    supported = percentile < Self.newestPercent + Self.raisedPercent ? .newest : initial
  }

  package var isRaised: Bool { initial < supported }
}

/// The text is `3`, `newest` or `3-newest`. The newest version has no number there, so that a pinned run moves on to the next one.
extension VersionPlan: LosslessStringConvertible {
  package init?(_ text: String) {
    let names = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
    let versions = names.compactMap { name -> ClusterVersion? in
      name == "newest" ? ClusterVersion.newest : UInt32(name).map { ClusterVersion(rawValue: $0) }
    }
    guard versions.count == names.count, let first = versions.first, let last = versions.last else { return nil }
    guard first <= last, last <= .newest else { return nil }
    self.init(first, raisedTo: last)
  }

  package var description: String {
    let versions = isRaised ? [initial, supported] : [initial]
    return versions.map { $0 == .newest ? "newest" : $0.description }.joined(separator: "-")
  }
}
