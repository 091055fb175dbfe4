import LogFormat
import SimulatorCore

/// The cluster version that a run begins with, and the one that it ends with. A log must take the entries of every
/// version, because replays and restores write old segments again.
struct VersionPlan: Sendable {
  /// Most runs are those of a new cluster.
  private static let newestPercent = 70
  /// These runs upgrade an older cluster. The remaining ones stay at an older version.
  private static let raisedPercent = 20

  let initial: ClusterVersion
  /// The run raises the log to this version.
  let supported: ClusterVersion

  init(seed: UInt64) {
    var dice = Dice(seed: seed, stream: "versions")
    let percentile: Int = dice.below(100)
    let older = dice.within(Int(ClusterVersion.log.rawValue)...Int(ClusterVersion.newest.rawValue) - 1)
    initial = percentile < Self.newestPercent ? .newest : ClusterVersion(rawValue: UInt32(older))
    supported = percentile < Self.newestPercent + Self.raisedPercent ? .newest : initial
  }
}
