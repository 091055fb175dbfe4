import Synchronization

/// Counts clients' writes to and reads from one topic through this node, since the node started. It is thread-safe.
///
/// Bytes are those that travelled, so a compressed batch counts with its compressed size.
package final class TopicCounters: Sendable {
  package struct Totals: Sendable, Equatable {
    package var recordsIn: UInt64 = 0
    package var bytesIn: UInt64 = 0
    package var recordsOut: UInt64 = 0
    package var bytesOut: UInt64 = 0
    package var refusals: [RefusalCause: UInt64] = [:]
  }

  private let recordsIn = Atomic<UInt64>(0)
  private let bytesIn = Atomic<UInt64>(0)
  private let recordsOut = Atomic<UInt64>(0)
  private let bytesOut = Atomic<UInt64>(0)
  private let refusals = Mutex<[RefusalCause: UInt64]>([:])
  private let largestBatch = Atomic(0)

  /// The size of the largest batch that a ``ReadSession`` has had, or nil before the first.
  var largestBatchBytes: Int? {
    let bytes = largestBatch.load(ordering: .relaxed)
    return bytes > 0 ? bytes : nil
  }

  func noteBatch(bytes: Int) { largestBatch.max(bytes, ordering: .relaxed) }

  package var totals: Totals {
    Totals(
      recordsIn: recordsIn.load(ordering: .relaxed), bytesIn: bytesIn.load(ordering: .relaxed),
      recordsOut: recordsOut.load(ordering: .relaxed), bytesOut: bytesOut.load(ordering: .relaxed),
      refusals: refusals.withLock { $0 })
  }

  /// For records that are committed, and were no retry.
  func countAppended(records: Int, bytes: Int) {
    recordsIn.wrappingAdd(UInt64(records), ordering: .relaxed)
    bytesIn.wrappingAdd(UInt64(bytes), ordering: .relaxed)
  }

  /// - Parameter cause: nil: it was no refusal.
  func countRefusal(_ cause: RefusalCause?) {
    if let cause { refusals.withLock { $0[cause, default: 0] += 1 } }
  }

  /// For records that are sent to a consumer.
  func countDelivered(records: Int, bytes: Int) {
    recordsOut.wrappingAdd(UInt64(records), ordering: .relaxed)
    bytesOut.wrappingAdd(UInt64(bytes), ordering: .relaxed)
  }
}
