import ProgLogAPI
import SwiftProtobuf

/// Appends records, one batch after the other, under numbers that outlive the process: whoever begins again under the same id is told
/// how many of its records are in the log, and goes on behind them.
package struct ResumableProducer: Sendable {
  private let client: ProgLogClient
  private let identity: ProducerIdentity

  /// - Parameter id: not 0, and nobody else's.
  package init(client: ProgLogClient, id: UInt64) {
    self.client = client
    self.identity = ProducerIdentity(id: id)
  }

  /// How many of its records are in the log. Appends nothing.
  ///
  /// - Parameter largest: of the values that are to come; one that the servers would refuse is refused now.
  /// - Throws: the errors of every call.
  package func recordsAppended(largest: [UInt8]) async throws -> UInt64 {
    do {
      // Far ahead of every record: a server refuses it, and says which number is due.
      _ = try await self.append([largest], sequence: .max / 2)
    } catch ProgLogError.server(let error) where error.reason == LogReason.sequenceGap.rawValue {
      if let next = error.metadata["expected"].flatMap({ UInt64($0) }) { return next }
    }
    throw ProgLogError.protocolViolation("it did not say which record of the producer comes next")
  }

  /// Appends records as one batch, all of them or none.
  ///
  /// - Parameter sequence: the number of the first, counted from 0 without gaps.
  /// - Returns: their offsets; `nil` for several that the servers take only in smaller batches.
  /// - Throws: the errors of every call.
  package func append(_ values: [[UInt8]], sequence: UInt64) async throws -> Range<UInt64>? {
    let appending = LogAppendRequest(values, by: self.identity, sequence: sequence)
    do {
      return try await self.client.routed(.leader, appends: values.count) { node, options in
        let response = try await node.log.produce(appending.request, options: options)
        return try LogAppendRequest.offsets(in: response, records: values.count)
      }
    } catch ProgLogError.server(let error) where error.reason == LogReason.batchTooLarge.rawValue && values.count > 1 {
      return nil
    }
  }
}

extension Record {
  /// - Parameter message: `log.v1.Record` as protobuf writes it; proglog's files have them too.
  /// - Throws: for bytes that are none.
  package init(serialized message: [UInt8]) throws {
    self.init(try Log_V1_Record(serializedBytes: message))
  }
}
