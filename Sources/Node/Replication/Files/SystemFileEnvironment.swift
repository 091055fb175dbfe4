import Basics
package import CommitLog
import Glibc
import LogFormat
package import Logging
package import NIOCore
package import NIOPosix
import ReplicatedState

/// The threads and the disk of the machine.
package struct SystemFileEnvironment: FileEnvironment {
  /// One for each task of ``NodeFiles``, and for the calls that it serves: none waits behind a long merge, and no reader behind any.
  private static let threadCount = 6
  /// How soon a pause notices that the node is stopping.
  private static let longestSleep = TimeAmount.milliseconds(100)
  /// Stands in for the size of a volume that reports none. With no free space, nothing would be merged or repaired.
  private static let assumedVolumeBytes: UInt64 = 1 << 40

  /// The owner starts and stops them.
  package let threads = NIOThreadPool(numberOfThreads: threadCount)
  private let log: Log
  private let eventLoop: any EventLoop
  private let reportsSize: Bool

  package init(log: Log, eventLoop: any EventLoop, logger: Logger) {
    self.log = log
    self.eventLoop = eventLoop
    reportsSize = log.volume != nil
    guard !reportsSize else { return }
    logger.warning(
      "statvfs reports no size for the data directory: the node assumes that there is space until a write fails",
      metadata: ["path": "\(log.path)", "what_to_do": "watch the free space yourself, or use ext4 or XFS"])
  }

  package var volume: (free: UInt64, all: UInt64)? {
    if let volume = log.volume { return volume }
    return reportsSize ? nil : (free: Self.assumedVolumeBytes, all: Self.assumedVolumeBytes)
  }

  package func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    threads.runIfActive(eventLoop: eventLoop, work)
  }

  package func pause(until deadline: NIODeadline, isCancelled: () -> Bool) -> Bool {
    repeat {
      guard !isCancelled() else { return false }
      let microseconds = UInt32(max(0, min(deadline - .now(), Self.longestSleep).nanoseconds / 1000))
      usleep(microseconds)  // Keeps the rate of a merge or a scrub, which cannot await on this thread.
    } while .now() < deadline
    return true
  }

  package func readSmallFile(_ path: String) throws -> [UInt8]? {
    do { return try SmallFile.read(path) } catch {
      guard error.isMissingFile else { throw error }
      return nil
    }
  }

  package func replaceSmallFile(_ path: String, with bytes: [UInt8]) throws { try SmallFile.replace(path, with: bytes) }

  package func removeSmallFile(_ path: String) throws { try SmallFile.remove(path) }
}
