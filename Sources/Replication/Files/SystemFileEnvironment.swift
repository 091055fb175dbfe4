import Basics
package import CommitLog
import Glibc
import LogFormat
package import NIOCore
package import NIOPosix
import ReplicatedState

/// The threads and the disk of the machine.
package struct SystemFileEnvironment: FileEnvironment {
  /// One for each task of ``NodeFiles``, and for the calls that it serves: none waits behind a long merge, and no reader behind any.
  private static let threadCount = 6
  /// How soon a pause notices that the node is stopping.
  private static let longestSleep = TimeAmount.milliseconds(100)

  /// The owner starts and stops them.
  package let threads = NIOThreadPool(numberOfThreads: threadCount)
  private let log: Log
  private let eventLoop: any EventLoop

  package init(log: Log, eventLoop: any EventLoop) { (self.log, self.eventLoop) = (log, eventLoop) }

  package var volume: (free: UInt64, all: UInt64)? { log.volume }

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
    SmallFile.exists(path) ? try SmallFile.read(path) : nil
  }

  package func replaceSmallFile(_ path: String, with bytes: [UInt8]) throws { try SmallFile.replace(path, with: bytes) }

  package func removeSmallFile(_ path: String) throws { try SmallFile.remove(path) }
}
