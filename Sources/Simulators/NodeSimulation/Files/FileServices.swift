import MergeSimulator
import NIOCore
import Replication

/// Runs the real tasks on files, and the archive, on each node of one cluster.
final class FileServices: @unchecked Sendable {  // Its tasks run on the scheduler's one thread.
  let cluster: Cluster
  let network: FileNetwork
  /// A change holds for each node from its next start.
  var settings: FileSettings
  /// The space that other processes have taken on each disk.
  var foreignBytes = 0
  var longestStoreDelayMicroseconds: UInt64 = 20_000
  /// nil: this run has no archive.
  let store: SimulatedStore?
  /// Told of each key that a node deletes.
  var onDelete: (String) -> Void = { _ in }

  init(_ cluster: Cluster, settings: FileSettings, store: SimulatedStore?) {
    (self.cluster, network, self.settings, self.store) = (cluster, FileNetwork(cluster), settings, store)
  }

  func nodeStarted(_ node: Node, _ server: Server) {
    let process = server.process
    var settings = settings
    if cluster.settings.isOdd(node.host) { settings.archiveRetention = .seconds(1) }
    let files = NodeFiles(
      server.replica, settings: settings, retention: cluster.settings.retention(of: node.host),
      retentionInterval: Duration(cluster.settings.retentionInterval),
      environment: SimulatedFileEnvironment(process: process, foreignBytes: { [self] in foreignBytes }),
      members: network.client(of: process, at: node.host),
      logger: server.logger)
    network.serve(files, of: process, at: node.host)
    run(on: server, until: .beforeHandOver) { await files.run(until: $0) }
    guard let store else { return }
    let connection = StoreConnection(
      store: store, process: process, longestDelayMicroseconds: longestStoreDelayMicroseconds
    ) { [self] in
      cluster.recorder.fail("an object never changes", $0)
    } onDelete: { [self] in
      TierChecker(cluster: cluster).deletes($0)
      onDelete($0)
    }
    let archiving = ArchiveDriver(files: files, threads: nil) { try await $0(connection) }
    run(on: server, until: .beforeLogCloses) { await archiving.run(until: $0) }
  }

  /// Tells the service to stop, as the server does, and does not cancel it: the archive has its last upload to make.
  private func run(
    on server: Server, until stage: Server.Stage,
    _ service: @escaping @Sendable (_ stop: () async -> Void) async -> Void
  ) {
    let process = server.process
    let (stop, ended) = (process.loop.makePromise(of: Void.self), process.loop.makePromise(of: Void.self))
    process.spawn {
      await service { try? await stop.futureResult.get() }
      ended.succeed()
    }
    // The service may be waiting for a disk that has stopped, until the replica shuts down.
    process.onDeath.append {
      stop.succeed()
      ended.succeed()
    }
    server.run(until: stage) {
      await withTaskCancellationHandler {
        try? await ended.futureResult.get()
      } onCancel: {
        stop.succeed()
      }
    }
  }
}
