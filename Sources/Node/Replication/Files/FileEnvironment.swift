package import NIOCore

/// The threads and the disk of ``NodeFiles``, which a simulation replaces along with the ``NodeEnvironment``.
package protocol FileEnvironment: Sendable {
  /// The size of the log's file system and what is free of it, in bytes; nil: it does not say.
  var volume: (free: UInt64, all: UInt64)? { get }

  /// As ``NodeEnvironment/runBlocking(_:)``, for work that may take hours and must not hold up readers.
  func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value>

  /// Blocks the thread of such work, which cannot await.
  ///
  /// - Returns: false as soon as `isCancelled` is true.
  func pause(until deadline: NIODeadline, isCancelled: () -> Bool) -> Bool

  /// nil: there is no such file. This and the next two block on the disk.
  func readSmallFile(_ path: String) throws -> [UInt8]?
  /// Durably, and as a whole or not at all.
  func replaceSmallFile(_ path: String, with bytes: [UInt8]) throws
  func removeSmallFile(_ path: String) throws
}
