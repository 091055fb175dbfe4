package import LogFormat
package import NIOCore

/// A consumer's request for records.
package struct ConsumeRequest: Equatable {
  package var offset: Offset
  /// 0: not limited by the request.
  package var maximumRecords: UInt32 = 0
  /// 0: not limited by the request.
  package var maximumBytes: UInt32 = 0
  package var waitMilliseconds: UInt32 = 0
  package var wantsBatches = false

  package init(offset: Offset) {
    self.offset = offset
  }

  /// Whether nothing but the offset is set. The answer is then what proglog's is, to the byte.
  package var isPlain: Bool { self == ConsumeRequest(offset: offset) }

  package var shape: ConsumeShape {
    let limits = ConsumeLimits(records: maximumRecords, bytes: maximumBytes)
    if wantsBatches { return .batches(limits) }
    return maximumRecords == 0 && maximumBytes == 0 ? .record : .records(limits)
  }

  /// The longest wait at the end of the log: half of the minute after which common proxies give up a silent request.
  static let maximumWait = TimeAmount.seconds(30)

  /// Nil when the request does not wait.
  package var wait: TimeAmount? { Self.wait(milliseconds: waitMilliseconds) }

  package static func wait(milliseconds: UInt32) -> TimeAmount? {
    milliseconds == 0 ? nil : min(.milliseconds(Int64(milliseconds)), maximumWait)
  }
}

/// The form of one response.
package enum ConsumeShape: Equatable {
  /// One record.
  case record
  case records(ConsumeLimits)
  /// Batches as they are stored.
  case batches(ConsumeLimits)

  package var limits: ConsumeLimits {
    switch self {
    case .record: ConsumeLimits(records: 1, bytes: 1)
    case .records(let limits), .batches(let limits): limits
    }
  }
}

/// How much there may be in one answer.
package struct ConsumeLimits: Equatable, Sendable {
  /// 1 MiB: a quarter of the largest message that gRPC's clients take unless told otherwise, so that an answer with one
  /// more batch of the default size in it still arrives. Larger answers are not faster.
  static let maximumBytes = 1 << 20
  /// So that an answer of the smallest records takes the event loop no more than about a millisecond.
  static let maximumRecords = 16_384

  package var records: Int
  package var bytes: Int

  /// 0 is no limit of the request's own; the server's count all the same.
  package init(records: UInt32, bytes: UInt32) {
    self.records = records == 0 ? Self.maximumRecords : min(Int(records), Self.maximumRecords)
    self.bytes = bytes == 0 ? Self.maximumBytes : min(Int(bytes), Self.maximumBytes)
  }
}
