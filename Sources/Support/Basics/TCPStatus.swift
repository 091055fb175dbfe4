package import NIOCore

#if os(Linux)
import Glibc
#endif

/// The kernel's view of whether the other machine answers on a connection.
package struct TCPStatus: Sendable {
  /// A lossy link gets four keepalive probes in this time, and Kubernetes' clients can still renew a lease after it.
  package static let longestSilence = TimeAmount.seconds(5)
  /// Fewer packets in a row are lost on a link that is merely full.
  private static let leastUnanswered = 3
  private static let shortestCheckInterval = TimeAmount.milliseconds(250)

  /// The time since data or an acknowledgement last arrived.
  package var silence: TimeAmount
  /// The retransmissions or probes in a row that have had no answer.
  package var unanswered: Int
  package var roundTrip: TimeAmount

  package init(silence: TimeAmount, unanswered: Int, roundTrip: TimeAmount) {
    self.silence = silence
    self.unanswered = unanswered
    self.roundTrip = roundTrip
  }

  /// The time until the connection must be looked at again, or nil if it is lost.
  ///
  /// Silence alone proves nothing, because the kernel probes a receiver that does not read at ever longer intervals.
  package var nextCheck: TimeAmount? {
    let left = Self.longestSilence + roundTrip - silence
    return left <= .zero && unanswered >= Self.leastUnanswered ? nil : max(left, Self.shortestCheckInterval)
  }
}

/// A channel that has no socket and stands in for the kernel, as in a simulation.
package protocol TCPStatusSource {
  var tcpStatus: TCPStatus { get }
}

#if os(Linux)
extension TCPStatus {
  /// Call it on the channel's event loop. Returns nil unless the channel is a TCP connection.
  init?(of channel: any Channel) {
    if let status = (channel as? any TCPStatusSource)?.tcpStatus {
      self = status
      return
    }
    var info = tcp_info()
    var length = socklen_t(MemoryLayout<tcp_info>.size)
    let result = try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
      getsockopt($0, Int32(IPPROTO_TCP), TCP_INFO, &info, &length)
    }
    guard result == 0 else { return nil }
    self.init(
      silence: .milliseconds(Int64(min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv))),
      unanswered: Int(max(info.tcpi_retransmits, info.tcpi_probes)), roundTrip: .microseconds(Int64(info.tcpi_rtt)))
  }
}
#endif
