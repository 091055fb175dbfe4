import Glibc
package import NIOCore
import Synchronization

/// Limits the rate at which a group of sockets sends (`SO_MAX_PACING_RATE` in tc-fq(8)). Any thread may call it.
///
/// The kernel does the pacing, so it also holds for responses that were written long before.
package final class SocketPacer: Sendable {
  /// A socket with fewer queued bytes carries requests or acknowledgements, which are never delayed.
  private static let leastQueuedBytes = 32 << 10
  /// A slower connection would run into its client's timeouts.
  private static let leastBytesPerSecond = 32 << 10

  private let paced = Mutex<[ObjectIdentifier: any Channel]>([:])

  package init() {}

  /// Divides a rate among those of the channels that have a backlog.
  package func limit(_ channels: [any Channel], toBytesPerSecond total: Int) async {
    var busy: [ObjectIdentifier: any Channel] = [:]
    for (channel, queued) in zip(channels, channels.map { $0.unacknowledgedBytes() }) {
      if (try? await queued.get()) ?? 0 >= Self.leastQueuedBytes { busy[ObjectIdentifier(channel)] = channel }
    }
    let earlier = paced.withLock { [busy] in exchange(&$0, with: busy) }
    for (id, channel) in earlier where busy[id] == nil { Self.setRate(of: channel, to: nil) }
    for channel in busy.values { Self.setRate(of: channel, to: max(total / busy.count, Self.leastBytesPerSecond)) }
  }

  package func lift() {
    for channel in paced.withLock({ exchange(&$0, with: [:]) }).values { Self.setRate(of: channel, to: nil) }
  }

  private static func setRate(of channel: any Channel, to bytesPerSecond: Int?) {
    let option = ChannelOptions.Types.SocketOption(level: .socket, name: .init(rawValue: SO_MAX_PACING_RATE))
    // All bits set means no limit. This fails only for a socket that has closed.
    _ = channel.setOption(option, value: bytesPerSecond ?? -1)
  }
}
