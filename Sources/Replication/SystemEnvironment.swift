package import CommitLog
package import NIOCore
package import NIOPosix
import ReplicaInterface

/// The clocks and threads of the machine.
package final class SystemEnvironment: NodeEnvironment {
  package let eventLoop: any EventLoop
  private let readers: NIOThreadPool

  /// - Parameter readers: threads that may block on the disk.
  package init(eventLoop: any EventLoop, readers: NIOThreadPool) {
    self.eventLoop = eventLoop
    self.readers = readers
  }

  package var now: NIODeadline { .now() }

  package var time: Timestamp { .now }

  package func random() -> UInt64 { .random(in: 0 ... .max) }

  package func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    readers.runIfActive(eventLoop: eventLoop, work)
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
