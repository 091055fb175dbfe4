import Broker
import LogFormat
import NIOCore
import ReplicaInterface

/// Holds what was read for a consumer, and writes answers from it: what ``ConsumeCall`` needs to know of `log.v1`, and of `log.v2`.
protocol ConsumeBufferProtocol {
  /// The offset of the next record to be sent.
  var next: Offset { get }
  /// Whether all that was read has been sent.
  var isEmpty: Bool { get }

  /// How much one answer may have.
  var limits: ConsumeLimits { get }
  func bytesToRead(forStream: Bool) -> Int

  /// Returns the input still needed to write a response. Throws if the records at `next` cannot be read.
  mutating func prepare() throws -> ConsumeNeed
  /// Takes what was read from `next` on.
  mutating func add(_ batches: [StoredRecords])
  mutating func addDecompressed(_ window: RecordWindow)
  /// Forgets what was read and not sent. Only while a decompression is needed.
  mutating func dropBatches()

  /// About how many bytes the next answer has.
  var answerCapacity: Int { get }
  /// - Returns: how many records it has.
  mutating func writeAnswer(to buffer: inout ByteBuffer) -> Int
  func writeOffsets(of partition: Partition, to buffer: inout ByteBuffer)
}

/// The input that a consumer still needs for its next response.
enum ConsumeNeed {
  /// Batches from its next offset on.
  case batches
  /// The records of a compressed batch, from the next offset on.
  case decompression(of: StoredRecords)
  /// An answer can be written.
  case nothing
}
