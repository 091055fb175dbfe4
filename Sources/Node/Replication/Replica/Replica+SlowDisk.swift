import CoreMetrics
import Logging
import Raft
import ReplicaInterface

/// Reports a disk that stalls or crawls, and sends its readers to other members.
extension Replica {
  static let stall = "its disk does not complete writes"
  static let stallRemedy = "check the volume and the kernel's log; if it does not recover, replace the member"

  func diskStalled() {
    state.disk.isStalled = true
    metrics.diskStalled.record(1)
    logger.error("the disk does not complete writes", metadata: ["what_to_do": "\(Self.stallRemedy)"])
    reviewStall()
  }

  func diskResumed() {
    state.disk.isStalled = false
    metrics.diskStalled.record(0)
    logger.notice("the disk completes writes again")
    reviewStall()
  }

  /// Call it when the stall or the leader changes. A node that still leads has found no better disk, and keeps its readers.
  func reviewStall() {
    state.readers.setStall(state.disk.isStalled && !state.isLeader ? Self.stall : nil)
    reportHealth()
  }

  func reportHandover(to target: Peer, because reason: HandoverReason) {
    metrics.handovers[reason]?.increment()
    logger.warning(
      "handing leadership to a member with a faster disk",
      metadata: ["member": "\(target)", "reason": "\(reason.rawValue)", "what_to_do": "\(Self.stallRemedy)"])
  }
}
