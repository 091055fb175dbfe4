import CommitLog
import NIOCore

/// A consumer of `log.v2`.
struct TopicConsumeSession: ConsumeSession {
  private let reader: any PartitionReader
  private let request: TopicMessages.ConsumeRequest
  var buffer: TopicConsumeBuffer

  init(_ reader: any PartitionReader, _ request: TopicMessages.ConsumeRequest) {
    self.reader = reader
    self.request = request
    buffer = TopicConsumeBuffer(limits: request.limits, from: request.offset)
  }

  var extent: LogExtent? { reader.extent }

  var wait: TimeAmount? {
    request.waitMilliseconds == 0
      ? nil : min(.milliseconds(Int64(request.waitMilliseconds)), ConsumeRequest.maximumWait)
  }

  func writeOffsets(to output: inout ByteBuffer) {
    TopicMessages.writeOffsets(next: next, end: max(extent?.end ?? next, next), to: &output)
  }

  func readCached(forStream: Bool) -> [StoredRecords]? {
    reader.readCached(from: next, maximumBytes: request.limits.bytes)
  }

  func read(forStream: Bool) -> EventLoopFuture<[StoredRecords]> {
    reader.read(from: next, maximumBytes: request.limits.bytes)
  }

  func decompress(_ batch: StoredRecords) -> EventLoopFuture<OpenedRecords> { reader.open(batch) }

  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    reader.confirmEnd(completion: completion)
  }

  func whenReadable(
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    reader.whenReadable(next, orElse: giveUp, action)
  }

  func cancel(_ waiter: ReadWaiter) { reader.cancel(waiter) }

  static func summary(of batches: [StoredRecords]) -> ReadSummary {
    ReadSummary(first: nil, batches: batches.count, bytes: batches.reduce(0) { $0 + $1.byteCount })
  }
}
