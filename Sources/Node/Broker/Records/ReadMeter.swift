import LogFormat
package import NIOCore
package import ReplicaInterface
import ReplicatedState

/// Counts what one consumer is given, for its limits and for the topic's traffic. From any thread.
package struct ReadMeter: Sendable {
  let gate: Gate
  let topic: String
  let caller: Caller
  /// nil: the topic was deleted.
  let counters: TopicCounters?

  /// - Returns: how long the consumer has to wait until more is read for it, or its call ends.
  package func charge(records: Int, bytes: Int) -> TimeAmount {
    counters?.countDelivered(records: records, bytes: bytes)
    return gate.count(.consume, bytes: bytes, on: topic, to: caller)
  }
}

extension Partition {
  /// Counts batches that are sent to a consumer whole. Markers and aborted records add to the bytes only.
  package func countDelivered(_ spans: [StoredSpan]) {
    guard !spans.isEmpty else { return }
    var (records, bytes) = (0, 0)
    for span in spans {
      bytes += span.byteCount
      switch span {
      case .joined(let batches): records += batches.recordCount
      case .batch(.topic(let batch)) where !batch.isControl: records += Int(batch.count)
      case .batch(.log(let batch)): records += Int(batch.count)
      case .batch(.topic), .batch(.aborted): break
      }
    }
    counters?.countDelivered(records: records, bytes: bytes)
  }
}
