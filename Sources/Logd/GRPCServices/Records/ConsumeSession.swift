import CommitLog
import NIOCore
import RPCServer

/// What one consumer reads, and how its answers look: what ``ConsumeCall`` needs to know of `log.v1`, and of `log.v2`.
protocol ConsumeSession {
  associatedtype Buffer: ConsumeBuffering

  var buffer: Buffer { get set }
  /// What can be read; nil when it is gone altogether.
  var extent: LogExtent? { get }
  /// How long a call that is answered once waits at the end; nil: not at all.
  var wait: TimeAmount? { get }

  func writeOffsets(to buffer: inout ByteBuffer)

  /// From memory, for an answer or for a stream of them; nil when `next` is not there.
  func readCached(forStream: Bool) -> [Buffer.Batch]?
  func read(forStream: Bool) -> EventLoopFuture<[Buffer.Batch]>
  func decompress(_ batch: Buffer.Batch) -> EventLoopFuture<Buffer.Decompressed>
  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void)
  func whenReadable(
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter
  func cancel(_ waiter: ReadWaiter)

  static func summary(of batches: [Buffer.Batch]) -> ReadSummary
}

extension ConsumeSession {
  var next: Offset { buffer.next }
}

/// Holds what was read for a consumer, and writes answers from it.
protocol ConsumeBuffering {
  /// As it is stored.
  associatedtype Batch: Sendable
  /// The records of a compressed batch.
  associatedtype Decompressed: Sendable

  /// The offset of the next record to be sent.
  var next: Offset { get }

  /// What must be added before an answer can be written. Throws when the records at `next` cannot be read.
  mutating func prepare() throws -> ConsumeNeed<Batch>
  /// Takes what was read from `next` on.
  mutating func add(_ batches: [Batch])
  mutating func addDecompressed(_ records: Decompressed)

  /// About how many bytes the next answer has.
  var answerCapacity: Int { get }
  mutating func writeAnswer(to buffer: inout ByteBuffer)
}

/// What a consumer lacks for its next answer.
enum ConsumeNeed<Batch> {
  /// Batches from its next offset on.
  case batches
  /// The records of a compressed batch.
  case decompression(of: Batch)
  /// An answer can be written.
  case nothing
}

/// What a trace tells of a read.
struct ReadSummary {
  var first: Offset?
  var batches: Int
  var bytes: Int
}

/// A consumer of `log.v1`.
struct LogConsumeSession: ConsumeSession {
  /// Bytes read at a time for a stream of single records: enough for the disk to run, little enough for many consumers.
  private static let readBytes = 256 << 10

  let log: any RecordLog
  let request: ConsumeRequest
  var buffer: ConsumeBuffer

  init(log: any RecordLog, request: ConsumeRequest) {
    self.log = log
    self.request = request
    buffer = ConsumeBuffer(shape: request.shape, from: request.offset)
  }

  var extent: LogExtent? { log.extent }
  var wait: TimeAmount? { request.wait }

  func writeOffsets(to output: inout ByteBuffer) {
    if !request.isPlain { LogMessages.writeOffsets(next: next, end: log.extent.end, to: &output) }
  }

  private func bytesToRead(forStream: Bool) -> Int {
    switch request.shape {
    case .record: forStream ? Self.readBytes : 1
    case .records(let limits), .batches(let limits): limits.bytes
    }
  }

  func readCached(forStream: Bool) -> [RecordBatch]? {
    log.readCached(from: next, maximumBytes: bytesToRead(forStream: forStream))
  }

  func read(forStream: Bool) -> EventLoopFuture<[RecordBatch]> {
    log.read(from: next, maximumBytes: bytesToRead(forStream: forStream))
  }

  func decompress(_ batch: RecordBatch) -> EventLoopFuture<CommitLog.Records> { log.records(of: batch) }

  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    log.confirmEnd(completion: completion)
  }

  func whenReadable(
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    log.whenReadable(next, orElse: giveUp, action)
  }

  func cancel(_ waiter: ReadWaiter) { log.cancel(waiter) }

  static func summary(of batches: [RecordBatch]) -> ReadSummary {
    ReadSummary(
      first: batches.first?.baseOffset, batches: batches.count, bytes: batches.reduce(0) { $0 + $1.byteCount })
  }
}
