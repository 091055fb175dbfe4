import LogFormat
import ReplicatedState

/// Names one delivery of a record to a worker that has no session. It is worthless once the lock has ended.
package struct QueueReceipt: Hashable, Sendable, CustomStringConvertible {
  /// Three numbers of 64 bits at most in hexadecimal, and two hyphens.
  private static let maximumBytes = 3 * 16 + 2

  /// Each receive draws its own at random, so a receipt of another queue or delivery matches no lock.
  let worker: WorkerID
  let partition: PartitionNumber
  let offset: Offset

  init(worker: WorkerID, partition: PartitionNumber, offset: Offset) {
    (self.worker, self.partition, self.offset) = (worker, partition, offset)
  }

  package init?(_ text: String) {
    guard text.utf8.count <= Self.maximumBytes else { return nil }
    let fields = text.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false).map(Substring.init)
    guard fields.count == 3, let worker = UInt64(fields[0], radix: 16), let partition = UInt32(fields[1], radix: 16),
      let offset = Int64(fields[2], radix: 16)
    else { return nil }
    self.init(worker: WorkerID(rawValue: worker), partition: PartitionNumber(partition), offset: Offset(UInt64(offset)))
  }

  package var description: String {
    "\(String(worker.rawValue, radix: 16))-\(String(partition.rawValue, radix: 16))-\(String(offset.rawValue, radix: 16))"
  }
}
