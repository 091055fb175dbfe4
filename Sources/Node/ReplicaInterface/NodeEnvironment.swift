package import CommitLog
package import LogFormat
package import NIOCore
package import ReplicatedState

/// The clocks, random numbers and threads of a node. A simulation replaces them all, so that it runs the code that ships and
/// replays a seed exactly.
package protocol NodeEnvironment: AnyObject, Sendable {
  /// Owns the replica, the broker and Kafka's connections.
  var eventLoop: any EventLoop { get }

  /// The monotonic clock of `eventLoop`. From any thread.
  var now: NIODeadline { get }

  /// The part of ``now`` that a simulation has skipped, and zero in a real node. Raft does not count it, because no
  /// heartbeats were sent meanwhile.
  var skippedTime: TimeAmount { get }

  /// The wall clock. From any thread.
  var time: Timestamp { get }

  /// Not for secrets. From any thread.
  func random() -> UInt64

  /// Runs work that waits for the disk. From any thread; completes on `eventLoop`.
  func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value>

  /// The same for work that only computes, such as decompressing, so that reads of the disk do not wait behind it.
  func runComputing<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value>

  /// Suspends a task, and throws when it is cancelled.
  func sleep(until deadline: NIODeadline) async throws

  /// Starts the storage thread of a log.
  func startWriter(
    of log: Log, maximumQueuedBytes: Int, onEvent: @escaping @Sendable (LogWriterEvent) -> Void
  ) -> LogWriter

  /// Ends the process at once, because its log can no longer be written.
  ///
  /// - Parameter restarting: the program starts again in the same process, so that no supervisor is needed.
  func exit(restarting: Bool) -> Never
}

extension NodeEnvironment {
  package var skippedTime: TimeAmount { .zero }

  package func sleep(for duration: Duration) async throws { try await sleep(until: now + TimeAmount(duration)) }

  package func randomTopicID() -> TopicID { TopicID(high: random(), low: random()) }
}
