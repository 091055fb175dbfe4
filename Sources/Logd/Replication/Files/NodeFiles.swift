import Archive
import CommitLog
import Glibc
import Logging
import NIOCore
import NIOPosix
import ProgLogClient
import ServiceLifecycle
import Synchronization

/// All that a node does with files beside its event loop: merging, fetching, planning, scrubbing and repairing, each in a task of its own.
final class NodeFiles: Service {
  /// Between two checks of the committed state.
  static let pollInterval = Duration.milliseconds(100)
  /// After a failure, and once the log has not changed for as long: an idle node should take next to no processor time.
  private static let idleInterval = Duration.seconds(1)
  /// One for each of the tasks, and for those who ask: none waits behind a long merge, and no reader behind any.
  private static let threadCount = 6

  let replica: Replica
  let keeper: FileKeeper
  let reserve: MergeReserve
  var settings: FileSettings { configuration.files }
  let archiveLocation: S3Location?
  let configuration: NodeConfiguration
  let logger: Logger
  let threads = NIOThreadPool(numberOfThreads: threadCount)
  /// What ``FileKeeping`` is doing, for people.
  let activity = Mutex("")
  let isStopping = Atomic(false)

  init(_ replica: Replica, _ configuration: NodeConfiguration, logger: Logger) throws {
    archiveLocation = try configuration.files.locateArchive()
    (self.replica, self.configuration, self.logger) = (replica, configuration, logger)
    (keeper, reserve) = (FileKeeper(replica.log), MergeReserve(in: replica.log))
  }

  var log: Log { replica.log }
  var segmentBytes: UInt64 { UInt64(log.configuration.maximumStoreBytes) }

  /// Of the log's file system, in bytes. The reserve counts as free, for merges can have it.
  var disk: (free: UInt64, all: UInt64) {
    reserve.withBytes { reserved in
      let (free, all) = fileSystem
      return (free + reserved, all)
    }
  }

  /// Gives the reserve up unless the disk has space for that many bytes beside it. Blocks on the disk.
  func makeSpace(for bytes: UInt64) throws(LogError) {
    if fileSystem.free < bytes + segmentBytes + DiskSpace.leastFreeBytes { try reserve.resize(to: 0) }
  }

  private var fileSystem: (free: UInt64, all: UInt64) { log.volume ?? (0, 0) }

  /// Blocks a thread of ``threads``, whose work cannot await.
  ///
  /// - Returns: false as soon as the node is stopping.
  func pause(until deadline: ContinuousClock.Instant) -> Bool {
    repeat {
      guard !isStopping.load(ordering: .relaxed) else { return false }
      let microseconds = UInt32(max(0, min(deadline - .now, Self.pollInterval) / .microseconds(1)))
      usleep(microseconds)  // Keeps the rate of a merge or a scrub, which cannot await on this thread.
    } while .now < deadline
    return true
  }

  func client(timeout: Duration) -> AdminClient {
    AdminClient(timeout: timeout, security: configuration.clientSecurity)
  }

  func run() async throws {
    threads.start()
    await withTaskGroup { tasks in
      tasks.addTask {
        var keeping = FileKeeping(files: self)
        await self.repeating("keep the merged files") { try await keeping.followManifest() }
      }
      tasks.addTask {
        var leading = MergeLeading(files: self)
        await self.repeating("plan retention and merges") { try await leading.advanceMerges() }
      }
      tasks.addTask {
        var repairing = SegmentRepairing(files: self)
        await self.repeating("repair a segment") { try await repairing.repairSegments() }
      }
      tasks.addTask {
        var scrubbing = Scrubbing(files: self)
        await self.repeating("scrub the files") { try await scrubbing.scrubAfterInterval() }
      }
      try? await gracefulShutdown()
      isStopping.store(true, ordering: .relaxed)
      tasks.cancelAll()
    }
    // The next start removes it if this fails.
    try? await threads.runIfActive { try self.reserve.resize(to: 0) }
    try await threads.shutdownGracefully()
  }

  /// Until the task is cancelled. No error ends it; each is logged once while it lasts.
  func repeating(_ what: String, _ round: () async throws -> Void) async {
    var last: String?
    var (end, changed) = (log.flushedEnd, ContinuousClock.now)
    while !Task.isCancelled {
      do {
        try await round()
        last = nil
      } catch {
        if last != "\(error)", !Task.isCancelled, !(error is EndUnconfirmed) {
          logger.warning("cannot \(what)", metadata: ["why": "\(error)"])
        }
        last = "\(error)"
      }
      if end != log.flushedEnd { (end, changed) = (log.flushedEnd, .now) }
      let isActive = last == nil && .now - changed < Self.idleInterval
      try? await Task.sleep(for: isActive ? Self.pollInterval : Self.idleInterval)  // Until the next round.
    }
  }
}
