package import CommitLog
import LogFormat
import NIOCore
import PlantedFaults
import Raft
import ReplicatedState

/// A log that holds what this version cannot read.
package struct RestoreError: Error, Equatable, CustomStringConvertible {
  package var description: String
}

extension RaftCore.Restored {
  /// Decodes the parts of a log that are the consensus' own.
  fileprivate static func decode(
    vote: ByteBuffer, _ derived: DerivedState, in path: String
  ) throws(RestoreError) -> (hardState: HardState, configurations: ConfigurationHistory) {
    guard let hardState = HardState(decoding: vote) else {
      throw RestoreError(
        description: "the vote in \(path) was written by a version that this one does not know: run that version, "
          + "or remove this node from the cluster and add it again with an empty directory")
    }
    var configurations: [ConfigurationHistory.Entry] = []
    for noted in [derived.previousConfiguration, derived.configuration] {
      guard let noted else { continue }
      guard let configuration = Raft.Configuration(decoding: noted.payload) else {
        throw RestoreError(
          description: "the configuration at index \(noted.index) in \(path) was written by a version that "
            + "this one does not know: run that version")
      }
      configurations.append(.init(index: noted.index, configuration: configuration))
    }
    return (hardState, ConfigurationHistory(configurations))
  }

  /// Creates the core's initial state from an opened log.
  init(from log: Log) throws(RestoreError) {
    let derived = log.derivedState
    let (hardState, configurations) = try Self.decode(vote: log.vote, derived, in: log.path)
    self.init(
      hardState: hardState, start: log.start, end: log.flushedEnd, terms: derived.terms,
      configurations: configurations, committed: log.committedWhenFull,
      lastFlushed: log.recovery.lostThrough,
      isTailUnverified: log.recovery.isTailUnverified && !PlantedNodeFault.tailTrustedAfterPowerLoss.isPlanted)
  }
}

extension Replica.Configuration {
  /// Refuses a log that ``Replica/start`` would refuse, while its directory is still unchanged.
  package func check(_ opening: Log.Opening) throws(RestoreError) {
    try checkVersion(of: opening.derivedState, in: opening.path)
    _ = try RaftCore.Restored.decode(vote: opening.vote, opening.derivedState, in: opening.path)
  }

  func checkVersion(of state: DerivedState, in path: String) throws(RestoreError) {
    guard state.clusterVersion > .newest else { return }
    throw RestoreError(
      description: "the log in \(path) has cluster version \(state.clusterVersion), and this release supports up to "
        + "\(ClusterVersion.newest): run the release that wrote it")
  }
}
