import KafkaProtocol
import LogFormat
import NIOCore

/// Reads a Produce request that is too large to keep in memory, and makes a smaller one of it, so that each partition can be answered.
/// A value.
///
/// Batches are kept as long as they fit; of the others only the header is. A client takes a closed connection for a network failure,
/// and would send the same request again until its delivery timeout.
struct OversizedProduce {
  struct Request {
    /// With its length.
    var frame: ByteBuffer
    /// The original sizes of the batches that were cut, by their position among all partitions of the request.
    var omitted: [Int: Int]
  }

  private enum Step {
    case header
    case topic
    case partition
    case records(keep: Int, skip: Int)
    case endOfTopic
    /// The tagged fields of the request.
    case rest
  }

  /// Kafka's `socket.request.max.bytes`.
  static let maximumBytes = 100 << 20
  /// The maximum size of the fields between two batches: more than two of the longest strings that Kafka allows.
  private static let maximumFieldBytes = 80 << 10

  private let length: Int
  private let maximumKeptBytes: Int
  /// Bytes of the request that have not arrived.
  private var missing: Int
  /// Arrived, and not yet kept or skipped.
  private var input = ByteBuffer()
  private var request = Request(frame: ByteBuffer(integer: Int32(0)), omitted: [:])
  private var step = Step.header
  private var isFlexible = false
  private var (topicsLeft, partitionsLeft, position) = (0, 0, 0)

  /// - Parameter length: of the request, without the length itself.
  init(length: Int, keeping maximumKeptBytes: Int) {
    (self.length, missing, self.maximumKeptBytes) = (length, length, maximumKeptBytes)
  }

  var heldBytes: Int { input.capacity + request.frame.capacity }

  /// For a request that cannot be answered.
  var refusal: KafkaHandlers.Refusal {
    .init(reason: "a request of \(length) bytes: at most \(maximumKeptBytes) are accepted", label: "too_large")
  }

  /// Takes the bytes that belong to the request.
  ///
  /// - Returns: nil until all have arrived.
  /// - Throws: when it is another request, is malformed, or is too large even without its batches.
  mutating func take(_ bytes: inout ByteBuffer) throws(KafkaHandlers.Refusal) -> Request? {
    missing -= input.writeImmutableBuffer(bytes.readSlice(length: min(missing, bytes.readableBytes)) ?? ByteBuffer())
    while try advance() {
      guard request.frame.readableBytes <= maximumKeptBytes else { throw refusal }
    }
    input.discardReadBytes()
    guard input.readableBytes <= Self.maximumFieldBytes else { throw refusal }
    guard missing == 0 else { return nil }
    guard case .rest = step else { throw refusal }
    request.frame.writeImmutableBuffer(input)
    request.frame.setInteger(Int32(request.frame.readableBytes - MemoryLayout<Int32>.size), at: 0)
    return request
  }

  /// - Returns: false when the step needs more bytes. It is then tried again from its beginning.
  private mutating func advance() throws(KafkaHandlers.Refusal) -> Bool {
    var fields = Cursor(bytes: input, isFlexible: isFlexible)
    switch step {
    case .header:
      guard let (api, version, _) = fields.bytes.readMultipleIntegers(as: (Int16, Int16, Int32).self) else {
        return false
      }
      guard api == KafkaAPI.produce.rawValue, KafkaAPI.produce.versions.contains(version) else { throw refusal }
      // The client's ID is never in the flexible format.
      guard fields.skipText() else { return false }
      fields.isFlexible = KafkaAPI.produce.isFlexible(version)
      guard fields.skipTags(), version < ProduceRequest.firstVersionWithBatches || fields.skipText(),
        fields.bytes.readMultipleIntegers(as: (Int16, Int32).self) != nil, let count = fields.length(Int32.self)
      else { return false }
      (isFlexible, topicsLeft, step) = (fields.isFlexible, count, count > 0 ? .topic : .rest)
    case .topic:
      guard fields.skipText(), let count = fields.length(Int32.self) else { return false }
      (partitionsLeft, step) = (count, count > 0 ? .partition : .endOfTopic)
    case .partition:
      guard let index = fields.bytes.readInteger(as: Int32.self), let size = fields.length(Int32.self) else {
        return false
      }
      beginBatch(of: size, in: index)
      input = fields.bytes
      return true
    case .records(keep: 0, skip: 0):
      guard fields.skipTags() else { return false }
      partitionsLeft -= 1
      step = partitionsLeft > 0 ? .partition : .endOfTopic
    case .records(let keep, let skip):
      guard let part = input.readSlice(length: min(keep > 0 ? keep : skip, input.readableBytes)), part.readableBytes > 0
      else { return false }
      if keep > 0 {
        step = .records(keep: keep - request.frame.writeImmutableBuffer(part), skip: skip)
      } else {
        step = .records(keep: 0, skip: skip - part.readableBytes)
      }
      return true
    case .endOfTopic:
      guard fields.skipTags() else { return false }
      topicsLeft -= 1
      step = topicsLeft > 0 ? .topic : .rest
    case .rest: return false
    }
    request.frame.writeBytes(input.readableBytesView.dropLast(fields.bytes.readableBytes))
    input = fields.bytes
    return true
  }

  private mutating func beginBatch(of size: Int, in partition: Int32) {
    // A quarter is left for the headers of the batches that follow, and of the request.
    let fits = (position == 0 ? 0 : request.frame.readableBytes) + size <= maximumKeptBytes / 4 * 3
    let kept = fits ? size : min(size, TopicBatch.headerBytes)
    if kept < size { request.omitted[position] = size }
    position += 1
    step = .records(keep: kept, skip: size - kept)
    request.frame.writeInteger(partition)
    guard isFlexible else {
      request.frame.writeInteger(Int32(kept))
      return
    }
    var rest = kept + 1
    while rest >= 0x80 {
      request.frame.writeInteger(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    request.frame.writeInteger(UInt8(rest))
  }

  private typealias ProduceRequest = KafkaProtocol.ProduceRequest

  /// Moves over fields without decoding them. Each method fails when the bytes end, or are no such field.
  private struct Cursor {
    var bytes: ByteBuffer
    var isFlexible: Bool

    /// 0 for null.
    mutating func length<Length: FixedWidthInteger>(_ type: Length.Type) -> Int? {
      (isFlexible ? varint().map { $0 - 1 } : bytes.readInteger(as: type).map { Int($0) }).map { max(0, $0) }
    }

    mutating func skipText() -> Bool { length(Int16.self).flatMap { bytes.readSlice(length: $0) } != nil }

    mutating func skipTags() -> Bool {
      guard isFlexible else { return true }
      guard let count = varint() else { return false }
      return (0..<count).allSatisfy { _ in varint() != nil && varint().flatMap { bytes.readSlice(length: $0) } != nil }
    }

    private mutating func varint() -> Int? {
      var value = 0
      for shift in stride(from: 0, through: 28, by: 7) {
        guard let byte = bytes.readInteger(as: UInt8.self) else { return nil }
        value |= Int(byte & 0x7F) << shift
        if byte < 0x80 { return value }
      }
      return nil
    }
  }
}
