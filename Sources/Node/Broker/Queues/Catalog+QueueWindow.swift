import LogFormat
import NIOCore
import ReplicaInterface

extension Catalog {
  /// Reads and opens records. The result is nil if the partition does not have the offset. Call it on the event loop.
  func window(
    of number: PartitionNumber, from offset: Offset, maximumBytes: Int, for user: String?
  ) -> EventLoopFuture<QueueWindow?> {
    let partition = partition(number, .readUncommitted)
    guard partition.extent?.contains(offset) == true else { return log.environment.eventLoop.makeSucceededFuture(nil) }
    let decompressions = gate.decompressions
    return partition.read(from: offset, maximumBytes: maximumBytes).flatMap { stored in
      decompressions.runOpeningWindows(for: user, holding: stored.reduce(0) { $0 + $1.byteCount }) {
        try QueueWindow(opening: stored, from: offset, timeHeader: nil, with: decompressions)
      }
    }
  }
}
