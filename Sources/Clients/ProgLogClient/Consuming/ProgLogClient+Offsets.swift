import GRPCCore
import ProgLogAPI

#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

extension ProgLogClient {
  /// The record at an offset.
  ///
  /// - Throws: ``ProgLogError/outOfRange(requested:range:)`` and the errors of every call.
  public func consume(at offset: UInt64) async throws -> Record {
    var request = Log_V1_ConsumeRequest()
    request.offset = offset
    let message = request
    return try await self.routed(.reader, requested: offset) { node, options in
      Record(try await node.log.consume(message, options: options).record)
    }
  }

  /// The offsets in the log, from the oldest record up to, but not including, the next one to be written.
  public func offsets() async throws -> Range<UInt64> {
    try await self.find(.latest, in: .log).extent
  }

  func find(_ place: RecordSource.Place, in source: RecordSource) async throws -> RecordSource.Found {
    try await self.routed(.reader) { node, options in try await source.find(place, at: node, options) }
  }

  /// The log's range of offsets, if it ends before `offset`. Unless the server refused it, a stream that began there
  /// would wait, and skip the records before `offset`.
  ///
  /// - Returns: `nil` when the record is there, or is the next to be written.
  func extent(
    of source: RecordSource, endingBefore offset: UInt64, at node: Node, _ options: CallOptions
  ) async throws -> Range<UInt64>? {
    do {
      // Records that a server has exist, whoever leads. Records that it lacks may be on their way.
      if try await source.find(.earliest, at: node, options).extent.upperBound >= offset { return nil }
      let log = try await source.find(.latest, at: node, options).extent
      return log.upperBound < offset ? log : nil
    } catch let error as RPCError where error.code == .unimplemented {
      // proglog's own servers know no such question, and refuse the stream.
      return nil
    }
  }

  /// The offset from which to read everything appended at `time` or later, according to the servers' clocks: that of
  /// the first such batch, or the end of the log if nothing was appended since.
  ///
  /// - Throws: the errors of every call.
  public func offset(at time: Date) async throws -> UInt64 {
    try await self.find(.time(time), in: .log).offset
  }

  /// The record at an offset. If it is the next one to be written, waits for it.
  ///
  /// - Parameters:
  ///   - offset: of the record.
  ///   - time: how long to wait in total.
  /// - Returns: `nil` if the record did not arrive in that time.
  /// - Throws: ``ProgLogError/outOfRange(requested:range:)`` and the errors of every call.
  public func consume(at offset: UInt64, waitingUpTo time: Duration) async throws -> Record? {
    let end = ContinuousClock.now + time
    while true {
      var request = Log_V1_ConsumeRequest()
      request.offset = offset
      // The answer that nothing came is to be here before the call's own time is over.
      let wait = min(max(end - .now, .milliseconds(1)), self.configuration.attemptTimeout / 2)
      request.waitMilliseconds = UInt32(clamping: max(1, Int64(wait / .milliseconds(1))))
      let message = request
      let response = try await self.routed(.reader, requested: offset) { node, options in
        try await node.log.consume(message, options: options)
      }
      if response.hasRecord { return Record(response.record) }
      guard .now < end else { return nil }
    }
  }
}

extension Record {
  init(_ record: Log_V1_Record) {
    self.init(offset: record.offset, value: Array(record.value), term: record.term)
  }
}
