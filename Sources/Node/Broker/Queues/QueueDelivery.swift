package import GroupProtocols
package import LogFormat
package import NIOCore
import ReplicaInterface
package import ReplicatedState

/// A worker's request for records of a queue.
package struct AcquireRequest: Sendable {
  /// One answer has at most so many bytes, beside its first batch.
  package static let largestAnswerBytes = 4 << 20

  package var demand: SharePartition.Demand
  /// Each is named once.
  package var partitions: [PartitionNumber]
  /// The first batch or record is delivered even if it is larger.
  package var maximumBytes: Int
  /// The longest wait for a first record.
  package var wait: TimeAmount
  /// Whether the worker gets single records, and not the stored batches.
  var asRecords = false
  /// First deliveries stop before these offsets.
  var ends: [PartitionNumber: Offset] = [:]

  package init(_ demand: SharePartition.Demand, partitions: [PartitionNumber], maximumBytes: Int, wait: TimeAmount) {
    (self.demand, self.partitions, self.wait) = (demand, partitions, wait)
    self.maximumBytes = min(maximumBytes, Self.largestAnswerBytes)
  }
}

/// The answer to an ``AcquireRequest``. Its deliveries are counted in the log, and its locks have just begun.
package struct QueueDelivery: Sendable {
  package struct Part: Sendable {
    package var partition: PartitionNumber
    package var name: PartitionName
    /// They ascend, and each of their offsets has a record.
    package var ranges: [UnfinishedRange]
    /// Whole batches, which may have other records too.
    package var batches: [TopicBatch] = []
    /// One for each offset of the ranges, in place of the batches.
    var items: [QueueWindow.Item] = []

    var recordCount: Int { ranges.reduce(0) { $0 + $1.offsets.length } }

    package var byteCount: Int {
      items.reduce(batches.reduce(0) { $0 + $1.byteCount }) { $0 + $1.record.byteCount + TopicRecord.overheadBytes }
    }
  }

  /// There is at most one for each partition.
  package var parts: [Part] = []
  /// The partitions that could not be served.
  package var errors: [PartitionNumber: BrokerError] = [:]
  package var lockDuration = TimeAmount.zero
  /// The time for which the caller's quota makes it wait.
  package var throttle = TimeAmount.zero
}
