import ProgLogAPI
import Synchronization

extension ProgLogClient {
  /// Appends one record and returns its offset once the record is durable.
  ///
  /// For many records, a ``Producer`` is many times faster.
  ///
  /// - Throws: ``ProgLogError/outcomeUnknown(records:cause:)`` if no answer arrived in time, and the errors of every
  ///   call.
  public func produce(_ value: [UInt8]) async throws -> UInt64 {
    try await self.append([value]).lowerBound
  }

  /// Appends records as one batch, all of them or none, and returns their offsets once they are durable. The offsets are
  /// consecutive: no other record comes in between.
  ///
  /// - Parameter records: at least one; by default, logd accepts batches of up to 1 MiB.
  /// - Throws: ``ProgLogError/outcomeUnknown(records:cause:)`` if no answer arrived in time, and the errors of every
  ///   call.
  public func produce(records: [[UInt8]]) async throws -> Range<UInt64> {
    precondition(!records.isEmpty, "a batch has at least one record")
    return try await self.append(records)
  }

  private func append(_ values: [[UInt8]]) async throws -> Range<UInt64> {
    try await self.numbered(values.count, in: nil) { producer, sequence in
      let appending = LogAppendRequest(values, by: producer, sequence: sequence)
      return try await self.routed(.leader, appends: values.count) { node, options in
        let response = try await node.log.produce(appending.request, options: options)
        return try LogAppendRequest.offsets(in: response, records: values.count)
      }
    }
  }

  /// Appends records under numbers, so that the call can be repeated.
  ///
  /// - Parameters:
  ///   - place: where to; `nil`: to the log.
  ///   - append: does it, and returns their offsets.
  func numbered(
    _ records: Int, in place: TopicPartition?,
    _ append: (ProducerIdentity, _ sequence: UInt64) async throws -> Range<UInt64>
  ) async throws -> Range<UInt64> {
    let lanes = place == nil ? self.lanes : self.topicLanes
    var lane = try await lanes.take()
    var kept: ProducerLanes.Lane?
    defer { lanes.giveBack(kept) }
    do {
      let offsets: Range<UInt64>
      do {
        offsets = try await append(lane.identity, lane.sequences[place, default: 0])
      } catch ProgLogError.server(let error) where error.reason == LogReason.sequenceGap.rawValue {
        // Refused, so it is not there: the servers have forgotten a producer that was silent for long.
        lane = ProducerLanes.Lane()
        offsets = try await append(lane.identity, 0)
      }
      lane.sequences[place, default: 0] += UInt64(records)
      kept = lane
      return offsets
    } catch let error as ProgLogError {
      // A refused batch is not in the log, so its sequence number is free.
      if case .server = error { kept = lane }
      throw error
    }
  }
}
