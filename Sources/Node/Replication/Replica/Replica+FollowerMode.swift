import CommitLog
import CoreMetrics
import LogFormat
import NIOCore
import Raft

/// Carries out what ``FollowerMode`` decides.
extension Replica {
  /// Call it once a second.
  func reviewFollowerMode() {
    changeFollowerMode { [state] mode in
      mode.tick(entries: appliedIndex.rawValue, bytes: log.appendedBytes)
      if state.isLeader || state.readers.hasWaiters { mode.noteReader() }
    }
  }

  func noteReader() { changeFollowerMode { $0.noteReader() } }

  private func changeFollowerMode(_ change: (inout FollowerMode) -> Void) {
    let state = state
    let wasWriteOnly = state.followerMode.isWriteOnly
    change(&state.followerMode)
    guard case let isWriteOnly = state.followerMode.isWriteOnly, isWriteOnly != wasWriteOnly else { return }
    log.writesDirectly = isWriteOnly && configuration.allowsDirectWrites
    metrics.writeOnly.record(isWriteOnly ? 1 : 0)
    // A step answers other readers, which must not happen within this one's call.
    eventLoop.execute { if !self.state.shutdown.isClosed { self.step(.relaxCommitNotices(isWriteOnly)) } }
  }
}
