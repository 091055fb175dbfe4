import GRPCCore
import ProgLogAPI

extension ProgLogClient {
  /// Appends records to partitions of any topics, all of them or none, and only if every partition with a
  /// ``PartitionAppend/expectedEnd`` ends there. Of several calls that append at one expected end, at most one succeeds.
  ///
  /// A call whose answer is lost is not repeated. If it expects an end of a partition that it appends to, you can repeat it
  /// without harm. If that is refused, read the record at the expected end to find out whether it is yours.
  ///
  /// - Parameter partitions: each at most once, and at most 128 with an expected end. By default, logd accepts 1 MiB of
  ///   records in all.
  /// - Returns: the offsets of each partition's records, in the order of the call, once they are durable. Each range ends
  ///   where its partition now does.
  /// - Throws: ``UnexpectedEndError`` if a condition does not hold; ``ProgLogError/outcomeUnknown(records:cause:)`` if the
  ///   answer was lost; the errors of every call.
  @discardableResult
  public func append(_ partitions: [PartitionAppend]) async throws -> [Range<UInt64>] {
    try await self.append(partitions, commit: nil)
  }

  /// The same, and in the same step commits the offsets of a group without members.
  @discardableResult
  package func append(
    _ partitions: [PartitionAppend], committing positions: [GroupPosition], group: String
  ) async throws -> [Range<UInt64>] {
    var commit = Log_V2_GroupOffsets()
    commit.group = group
    commit.offsets = positions.map(\.message)
    return try await self.append(partitions, commit: commit)
  }

  func append(_ partitions: [PartitionAppend], commit: Log_V2_GroupOffsets?) async throws -> [Range<UInt64>] {
    var request = Log_V2_AppendRequest()
    request.partitions = partitions.map(\.message)
    if let commit { request.commit = commit }
    let records = partitions.reduce(0) { $0 + $1.records.count }
    do {
      return try await self.routed(.leader, appends: records, isRepeatable: false) { [request] node, options in
        try Self.ranges(at: try await node.topics.append(request, options: options).offsets, of: partitions)
      }
    } catch ProgLogError.server(let refusal) where refusal.reason == LogReason.unexpectedEnd.rawValue {
      throw UnexpectedEndError(refusal, of: partitions) ?? ProgLogError.server(refusal)
    } catch ProgLogError.outcomeUnknown(let records, let cause) {
      throw ProgLogError.outcomeUnknown(records: records, cause: cause + Self.evidence(of: partitions))
    }
  }

  static func ranges(at offsets: [UInt64], of partitions: [PartitionAppend]) throws -> [Range<UInt64>] {
    guard offsets.count == partitions.count, offsets.allSatisfy({ $0 <= Int64.max }) else {
      throw ProgLogError.protocolViolation("it did not answer an append with one offset for each partition")
    }
    return zip(offsets, partitions).map { $0..<$0 + UInt64($1.records.count) }
  }

  /// Where to look for an append whose answer was lost; empty if its conditions do not tell.
  private static func evidence(of partitions: [PartitionAppend]) -> String {
    for part in partitions where !part.records.isEmpty {
      guard let end = part.expectedEnd else { continue }
      return
        " (if it was made, its record is at offset \(end) in partition \(part.partition) of topic \"\(part.topic)\")"
    }
    return ""
  }
}

extension UnexpectedEndError {
  /// nil: the server's ends do not fit the call.
  init?(_ refusal: ProgLogError.ServerError, of partitions: [PartitionAppend]) {
    let conditions = partitions.compactMap { part in part.expectedEnd.map { (part: part, expected: $0) } }
    let ends = (refusal.metadata["end_offsets"] ?? "").split(separator: ",").compactMap { UInt64($0) }
    let mismatches = zip(conditions, ends).filter { $0.expected != $1 }.map { condition, end in
      Mismatch(
        topic: condition.part.topic, partition: condition.part.partition, expected: condition.expected, actual: end)
    }
    guard ends.count == conditions.count, !mismatches.isEmpty else { return nil }
    self.init(mismatches: mismatches)
  }
}

extension PartitionAppend {
  var message: Log_V2_AppendRequest.Partition {
    var message = Log_V2_AppendRequest.Partition()
    // No topic has such a partition, so the server refuses it.
    (message.topic, message.partition) = (self.topic, UInt32(exactly: self.partition) ?? .max)
    if let end = self.expectedEnd { message.expectedEndOffset = end }
    message.records = self.records.map(\.message)
    return message
  }
}

extension GroupPosition {
  var message: Log_V2_GroupOffsets.Offset {
    var message = Log_V2_GroupOffsets.Offset()
    (message.topic, message.partition, message.offset) = (
      self.topic, UInt32(exactly: self.partition) ?? .max, self.offset
    )
    return message
  }
}
