import NIOCore
import NIOPosix
import ReplicaInterface
import TraceExport
import Transport

/// The threads of a node, beside those of its storage, its files and its ops port.
struct NodeThreads {
  /// The number of threads in each pool. Two keep one long job from holding up all others; more than 16 would outrun
  /// the main loop.
  private static let poolSizes = 2...16

  static var poolSize: Int { min(max(ProcessLimits.current.cores, poolSizes.lowerBound), poolSizes.upperBound) }

  /// One loop orders all records: a produce call goes from its socket to the log without a hop.
  private let main: MultiThreadedEventLoopGroup
  /// Shares the main loop between clients.
  let scheduler: FairScheduler
  /// nil: sockets and TLS are on the main loop.
  let ioLoops: MultiThreadedEventLoopGroup?
  /// They wait for the disk while consumers read.
  let readers: NIOThreadPool
  /// They decompress and check batches.
  let workers: NIOThreadPool

  init(ioThreads: Int, memory: MemoryShare, turns: LoopTurns) {
    main = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: turns)
    scheduler = FairScheduler(
      eventLoop: main.next(), maximumWaitingBytes: memory.of(FairScheduler.defaultMaximumWaitingBytes))
    turns.report(to: scheduler)
    main.next().execute { CrashReport.coverStackOverflow() }
    ioLoops = ioThreads > 0 ? MultiThreadedEventLoopGroup(numberOfThreads: ioThreads) : nil
    let size = Self.poolSize
    (readers, workers) = (NIOThreadPool(numberOfThreads: size), NIOThreadPool(numberOfThreads: size))
    readers.start()
    workers.start()
  }

  var loop: any EventLoop { main.next() }

  /// The main loop is the last, because the others complete their work on it.
  func shutDown() async throws {
    var failure: (any Error)?
    for pool in [workers, readers] {
      do { try await pool.shutdownGracefully() } catch { failure = failure ?? error }
    }
    for case let loops? in [ioLoops, main] {
      do { try await loops.shutdownGracefully() } catch { failure = failure ?? error }
    }
    if let failure { throw failure }
  }
}
