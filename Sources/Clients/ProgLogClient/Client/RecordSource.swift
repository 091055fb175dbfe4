import GRPCCore
import ProgLogAPI

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// The log or partition that records are read from.
enum RecordSource: Sendable, Hashable {
  /// The log that every cluster has.
  case log
  case partition(TopicPartition)

  /// The offset to look up.
  enum Place: Sendable, Hashable {
    case earliest
    /// Confirmed by the leader, as the other two are not.
    case latest
    /// The first record that was appended then or later.
    case time(Date)
  }

  struct Found: Sendable, Hashable {
    let offset: UInt64
    /// The range of offsets that the server has.
    let extent: Range<UInt64>
  }

  func find(_ place: Place, at node: Node, _ options: CallOptions) async throws -> Found {
    let (offset, start, end): (UInt64, UInt64, UInt64)
    switch self {
    case .log:
      var request = Log_V1_FindOffsetRequest()
      switch place {
      case .earliest: request.earliest = true
      case .latest: request.latest = true
      case .time(let time): request.timeMicroseconds = time.sinceEpoch(in: 1_000_000)
      }
      let found = try await node.log.findOffset(request, options: options)
      (offset, start, end) = (found.offset, found.startOffset, found.endOffset)
    case .partition(let partition):
      var request = Log_V2_FindOffsetRequest()
      request.topic = partition.topic
      request.partition = UInt32(clamping: partition.partition)
      switch place {
      case .earliest: request.earliest = true
      case .latest: request.latest = true
      case .time(let time): request.timeMilliseconds = time.sinceEpoch(in: 1_000)
      }
      let message = request
      let found = try await node.topics.findOffset(message, options: options)
      (offset, start, end) = (found.offset, found.startOffset, found.endOffset)
    }
    guard start <= end else {
      throw ProgLogError.protocolViolation("its log starts at \(start) and ends at \(end)")
    }
    return Found(offset: offset, extent: start..<end)
  }
}

extension Date {
  /// Whole parts of a second since 1970. Beyond what 64 bits hold lies neither a log's beginning nor its end.
  func sinceEpoch(in partsOfSecond: Double) -> Int64 {
    let parts = (self.timeIntervalSince1970 * partsOfSecond).rounded()
    return Int64(exactly: parts) ?? (parts < 0 ? .min : .max)
  }
}
