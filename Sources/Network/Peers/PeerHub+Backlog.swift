import NIOCore
import Raft
import ReplicaInterface
import Transport

/// Tells the core while a slow link still carries its entries. Only the kernel knows that, because it buffers megabytes.
extension PeerHub {
  /// This is a quarter of the default time after which the core repeats a probe.
  private static let backlogInterval = TimeAmount.milliseconds(50)
  /// A receiver may delay its acknowledgement of fewer bytes, which then says nothing about the link.
  private static let leastBacklogBytes = 4 << 10

  func watchBacklog(of remote: RemotePeer, _ peer: Peer) {
    guard !exchange(&remote.isBacklogWatched, with: true) else { return }
    eventLoop.assumeIsolated().scheduleTask(in: Self.backlogInterval) { [self] in
      remote.isBacklogWatched = false
      guard !isStopped else { return }
      remote.route(.data)?.channel?.unacknowledgedBytes().assumeIsolated().whenSuccess { [self] bytes in
        guard bytes >= Self.leastBacklogBytes, !isStopped else { return }
        events?.transmitting(to: peer)
        watchBacklog(of: remote, peer)
      }
    }
  }
}
