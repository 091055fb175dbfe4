import GRPCCore
import GRPCProtobuf
import ProgLogAPI

/// Where a consumer stands in a partition: which record is next, and where it ends. A value.
///
/// Not every offset of a partition need have a record, so records are counted by themselves.
struct PartitionPosition: Sendable, Hashable {
  let source: TopicPartition
  /// The offset to go on from.
  private(set) var next: UInt64
  /// Behind the last record.
  let end: UInt64
  /// How many records are still wanted.
  private(set) var left: UInt64

  /// - Parameter limit: of records; `nil`: as many as there are.
  init(_ source: TopicPartition, _ bounds: Range<UInt64>, limit: UInt64?) {
    self.source = source
    self.next = bounds.lowerBound
    self.end = bounds.upperBound
    self.left = limit ?? .max
  }

  /// The request that reads on from this position.
  ///
  /// - Parameter maximumBytes: of one message.
  func request(maximumBytes: Int) -> Log_V2_ConsumeRequest {
    var request = Log_V2_ConsumeRequest()
    request.topic = self.source.topic
    request.partition = UInt32(clamping: self.source.partition)
    request.offset = self.next
    request.maxBytes = UInt32(clamping: max(1, maximumBytes))
    request.maxRecords = UInt32(clamping: min(self.left, self.end - self.next))
    return request
  }
}

extension PartitionPosition: ReadPosition {
  var isAtEnd: Bool { self.next >= self.end || self.left == 0 }

  mutating func take(
    _ message: PartitionMessage
  ) throws(ProgLogError) -> (records: [ConsumedRecord], bytes: Int) {
    var taken = 0
    var bytes = 0
    for record in message.records where !self.isAtEnd {
      guard record.offset >= self.next, record.offset < .max else {
        throw .protocolViolation(
          "it sent offset \(record.offset) of partition \(self.source.partition) instead of \(self.next)")
      }
      self.next = record.offset + 1
      guard record.offset < self.end else { break }
      taken += 1
      bytes += record.record.byteCount + MemoryLayout<ConsumedRecord>.size
      self.left -= 1
    }
    if !self.isAtEnd { self.next = max(self.next, message.nextOffset) }
    return (Array(message.records.prefix(taken)), bytes)
  }

  func stream(
    from node: Node, maximumBytes: Int, options: CallOptions,
    _ body: @escaping @Sendable (RPCAsyncSequence<PartitionMessage, any Error>) async throws -> Void
  ) async throws {
    let request = self.request(maximumBytes: maximumBytes)
    try await node.connection.serverStreaming(
      request: ClientRequest(message: request), descriptor: Log_V2_Log.Method.ConsumeStream.descriptor,
      serializer: ProtobufSerializer<Log_V2_ConsumeRequest>(),
      deserializer: PartitionMessage.Deserializer(source: self.source), options: options
    ) { try await body($0.messages) }
  }
}
