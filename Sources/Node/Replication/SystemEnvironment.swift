package import CommitLog
package import LogFormat
package import NIOCore
package import NIOPosix
import ReplicaInterface

/// The clocks and threads of the machine.
package final class SystemEnvironment: NodeEnvironment {
  package let eventLoop: any EventLoop
  private let readers: NIOThreadPool
  private let workers: NIOThreadPool

  /// - Parameters:
  ///   - readers: threads that may block on the disk.
  ///   - workers: threads that compute; nil: the readers.
  package init(eventLoop: any EventLoop, readers: NIOThreadPool, workers: NIOThreadPool? = nil) {
    self.eventLoop = eventLoop
    self.readers = readers
    self.workers = workers ?? readers
  }

  package var now: NIODeadline { .now() }

  package var time: Timestamp { .now }

  package func random() -> UInt64 { .random(in: 0 ... .max) }

  package func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    readers.runIfActive(eventLoop: eventLoop, work)
  }

  package func runComputing<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    workers.runIfActive(eventLoop: eventLoop, work)
  }

  package func sleep(until deadline: NIODeadline) async throws {
    try await Task.sleep(for: Duration(deadline - .now()))  // The caller has the reason.
  }

  package func startWriter(
    of log: Log, maximumQueuedBytes: Int, onEvent: @escaping @Sendable (LogWriterEvent) -> Void
  ) -> LogWriter {
    LogWriter(log: log, maximumQueuedBytes: maximumQueuedBytes, onEvent: onEvent)
  }
}
