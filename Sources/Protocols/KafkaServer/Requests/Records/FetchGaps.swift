import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface

/// How a version of Fetch gets a consumer over offsets that have no record.
///
/// The log covers such a gap with empty batches, which Kafka seldom sends. kafka-go starts the partition again after a response with
/// nothing else, and panics at three in a row. KafkaJS and older Sarama never get past them. So a response omits them, and the record
/// behind a gap takes the consumer over it. Where no record follows, a consumer's position must still reach the end offset.
enum FetchGaps {
  /// From version 11, a commit marker stands at the gap's last offset. librdkafka moves its position over nothing less.
  case markerAtEnd
  /// Some clients of versions 4 to 10 show markers as records. This one stands before the requested offset, where every client skips
  /// it, in a batch that spans the gap as a compacted one does.
  case markerBeforeStart
  /// The messages of versions 2 and 3 cannot span offsets, and have no markers.
  case unmarked

  init(version: Int16) {
    switch version {
    case ..<FetchRequest.firstVersionWithBatches: self = .unmarked
    case ..<FetchRequest.firstVersionWithRack: self = .markerBeforeStart
    default: self = .markerAtEnd
    }
  }

  /// Returns the size that ``FetchPlan`` counts. A gap that some clients cannot pass counts as nothing, so that the request looks for a
  /// record and waits for one. Such a client would otherwise ask again at once, for ever.
  func bytes(of span: StoredSpan) -> Int {
    guard let stored = span.batch else { return span.byteCount }
    return switch self {
    case .markerAtEnd: stored.byteCount
    case .markerBeforeStart: stored.batchOfTopic?.count == 0 ? 0 : stored.byteCount
    case .unmarked: stored.isHidden ? 0 : stored.byteCount
    }
  }

  /// Joined batches may have markers, which count as gaps for the oldest versions.
  func splitting(_ read: [StoredSpan]) -> [StoredSpan] { self == .unmarked ? read.batches.map(StoredSpan.batch) : read }

  /// Returns the batches to send for those that were read from `start` on.
  func batches(for read: [StoredSpan], from start: Offset) -> [ByteBuffer] {
    var batches = read.compactMap { span in
      switch span {
      case .joined(let batches): batches.buffer
      case .batch(let stored): stored.batchOfTopic.flatMap { $0.count > 0 ? $0.buffer : nil }
      }
    }
    guard let gap = read.last?.batch?.batchOfTopic, gap.count == 0 else { return batches }
    switch self {
    case .markerAtEnd: batches.append(gap.replacedByMarker(at: Offset(gap.nextOffset.rawValue - 1)).buffer)
    case .markerBeforeStart where batches.isEmpty:
      // No offset precedes 0, and from there kafka-go has nothing to repeat.
      batches.append(start == Offset(0) ? gap.buffer : gap.replacedByMarker(at: Offset(start.rawValue - 1)).buffer)
    case .markerBeforeStart, .unmarked: break
    }
    return batches
  }
}
