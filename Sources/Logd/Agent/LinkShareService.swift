import CoreMetrics
import NIOCore
import Replication
import S3
import ServiceLifecycle
import Transport

/// Carries out what ``LinkShare`` decides.
struct LinkShareService: Service {
  /// The archive gets each byte as an entry and in a merged file. With less, the disks would fill.
  private static let uploadedCopies = 2
  /// A node that does not lead only looks whether that has changed.
  private static let idleInterval = Duration.seconds(1)

  let replica: Replica
  let clients: ConnectionKeeper
  let uploads: OpenConnections

  func run() async throws { try? await cancelWhenGracefulShutdown { try await pace() } }

  private func pace() async throws {
    let clientPacer = SocketPacer()
    let uploadPacer = SocketPacer()
    let isFull = Gauge(label: "proglog_link_full")
    func lift() {
      clientPacer.lift()
      uploadPacer.lift()
    }
    defer { lift() }
    var share = LinkShare()
    while true {
      let sample = try await replica.eventLoop.submit { replica.takeLinkSample() }.get()
      let rate = sample.flatMap { share.observe($0) }
      isFull.record(rate == nil ? 0 : 1)
      if let rate {
        await clientPacer.limit(clients.channels, toBytesPerSecond: rate)
        await uploadPacer.limit(uploads.channels, toBytesPerSecond: rate * Self.uploadedCopies)
      } else {
        lift()
      }
      try await Task.sleep(for: sample == nil ? Self.idleInterval : Duration(LinkShare.interval))
    }
  }
}
