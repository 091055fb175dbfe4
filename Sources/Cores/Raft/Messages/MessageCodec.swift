import LogFormat
package import NIOCore

/// Messages between peers as bytes: frames, one after the other. All integers are little-endian; see docs/internals/formats.md.
///
///     u32 length of what follows · u32 CRC32C of the head · u8 type · head · batches as they are on disk
///
/// The checksum covers what no batch's own checksums do: a flipped bit is never a vote. Batches are checked as they are decoded.
package struct MessageCodec: Sendable {
  /// The maximum size of a frame, in bytes after its length field. A longer one ends the connection before anything is
  /// allocated.
  package var maximumFrameBytes: Int

  package init(maximumFrameBytes: Int) {
    self.maximumFrameBytes = maximumFrameBytes
  }

  /// Why bytes are no frame. The connection that they came by cannot go on.
  package struct DecodingError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    init(_ description: String) {
      self.description = description
    }
  }

  enum Kind: UInt8 {
    case voteRequest = 1
    case voteResponse, appendRequest, appended, rejected, staleTerm, heartbeat, heartbeatResponse
    case snapshot, timeoutNow, readIndexRequest, readIndexResponse, feedOrder, fedEntries
  }

  static let lengthBytes = 4
  static let checksumBytes = 4

  // MARK: Encoding

  /// The frame's buffers, the first with everything but batches, which are not copied.
  package func encode(_ message: Message) -> [ByteBuffer] {
    var head = ByteBufferAllocator().buffer(capacity: Self.headCapacity)
    Self.writeHead(of: message, to: &head)
    return [head] + message.batches.map(\.buffer)
  }

  /// Appends the whole frame to `buffer`, batches copied: for what is small.
  package func encode(_ message: Message, into buffer: inout ByteBuffer) {
    Self.writeHead(of: message, to: &buffer)
    for batch in message.batches { buffer.writeImmutableBuffer(batch.buffer) }
  }

  /// Space for the head of any message but a snapshot, in bytes.
  private static let headCapacity = 64

  private static func writeHead(of message: Message, to buffer: inout ByteBuffer) {
    let start = buffer.writerIndex
    let headStart = start + lengthBytes + checksumBytes
    buffer.writeRepeatingByte(0, count: lengthBytes + checksumBytes)
    write(message, to: &buffer)
    guard let head = buffer.viewBytes(at: headStart, length: buffer.writerIndex - headStart) else {
      preconditionFailure("a head from \(headStart) to \(buffer.writerIndex) is not in its buffer")
    }
    buffer.setInteger(checksum(of: head), at: start + lengthBytes, endianness: .little)
    let length = buffer.writerIndex - start - lengthBytes + message.batches.reduce(0) { $0 + $1.byteCount }
    buffer.setInteger(UInt32(length), at: start, endianness: .little)
  }

  static func checksum(of bytes: ByteBufferView) -> UInt32 {
    bytes.withUnsafeBytes { CRC32C.checksum($0) }
  }

  private static func write(_ message: Message, to head: inout ByteBuffer) {
    switch message {
    case .voteRequest(let request):
      head.write(Kind.voteRequest.rawValue, request.term)
      head.write(request.last)
      head.writeInteger(UInt8(request.isPreVote ? 1 : 0) | (request.isTransfer ? 2 : 0))
    case .voteResponse(let response):
      head.write(Kind.voteResponse.rawValue, response.term)
      head.writeInteger(UInt8(response.isPreVote ? 1 : 0) | (response.isGranted ? 2 : 0))
    case .appendRequest(let request): write(request, as: .appendRequest, to: &head)
    case .fedEntries(let request): write(request, as: .fedEntries, to: &head)
    case .feedOrder(let order):
      head.write(Kind.feedOrder.rawValue, order.term)
      head.writeText(order.learner.id.name)
      head.writeMultipleIntegers(
        order.learner.incarnation.high, order.learner.incarnation.low, order.match.rawValue, endianness: .little)
    case .appendResponse(let response): write(response, to: &head)
    case .heartbeat(let heartbeat):
      head.write(Kind.heartbeat.rawValue, heartbeat.term)
      head.writeMultipleIntegers(heartbeat.commitIndex.rawValue, heartbeat.round, endianness: .little)
    case .heartbeatResponse(let response):
      head.write(Kind.heartbeatResponse.rawValue, response.term)
      head.writeInteger(response.round, endianness: .little)
    case .snapshot(let install):
      head.write(Kind.snapshot.rawValue, install.term)
      write(install.snapshot, to: &head)
    case .timeoutNow(let timeout): head.write(Kind.timeoutNow.rawValue, timeout.term)
    case .readIndexRequest(let request):
      head.write(Kind.readIndexRequest.rawValue, request.term)
      head.writeInteger(request.id, endianness: .little)
    case .readIndexResponse(let response):
      head.write(Kind.readIndexResponse.rawValue, response.term)
      head.writeMultipleIntegers(
        response.id, UInt8(response.index == nil ? 0 : 1), response.index?.rawValue ?? 0, endianness: .little)
    }
  }

  private static func write(_ request: AppendRequest, as kind: Kind, to head: inout ByteBuffer) {
    head.write(kind.rawValue, request.term)
    head.write(request.previous)
    head.writeInteger(request.commitIndex.rawValue, endianness: .little)
    head.writeInteger(UInt32(request.batches.count), endianness: .little)
  }

  private static func write(_ response: AppendResponse, to head: inout ByteBuffer) {
    switch response.result {
    case .accepted(let matched, let flushed):
      head.write(Kind.appended.rawValue, response.term)
      head.writeMultipleIntegers(matched.rawValue, flushed.index.rawValue, endianness: .little)
    case .rejected(let previous, let hint):
      head.write(Kind.rejected.rawValue, response.term)
      head.writeInteger(previous.rawValue, endianness: .little)
      head.write(hint)
    case .staleTerm: head.write(Kind.staleTerm.rawValue, response.term)
    }
  }

  private static func write(_ snapshot: Snapshot, to head: inout ByteBuffer) {
    head.writeMultipleIntegers(
      snapshot.start.nextIndex.rawValue, snapshot.start.nextOffset.rawValue, snapshot.start.lastTerm.rawValue,
      snapshot.configuration.index.rawValue, endianness: .little)
    for part in [snapshot.configuration.configuration.encoded(), snapshot.state] {
      head.writeInteger(UInt32(part.readableBytes), endianness: .little)
      head.writeImmutableBuffer(part)
    }
  }
}

extension Message {
  fileprivate var batches: [RecordBatch] {
    switch self {
    case .appendRequest(let request), .fedEntries(let request): request.batches
    default: []
    }
  }
}

extension ByteBuffer {
  fileprivate mutating func write(_ kind: UInt8, _ term: Term) {
    writeMultipleIntegers(kind, term.rawValue, endianness: .little)
  }

  fileprivate mutating func write(_ entry: EntryID) {
    writeMultipleIntegers(entry.index.rawValue, entry.term.rawValue, endianness: .little)
  }
}

extension MessageCodec {
  /// Takes one frame from the front of `source`; nil when it is not all there yet. What it holds shares the bytes of `source`,
  /// unless that keeps much more alive than it needs.
  package func decode(_ source: inout ByteBuffer) throws(DecodingError) -> Message? {
    guard let length = source.getInteger(at: source.readerIndex, endianness: .little, as: UInt32.self) else {
      return nil
    }
    guard length > Self.checksumBytes, length <= maximumFrameBytes else {
      throw DecodingError("a frame of \(length) bytes; 5 to \(maximumFrameBytes) are allowed")
    }
    guard source.readableBytes >= Self.lengthBytes + Int(length) else { return nil }
    source.moveReaderIndex(forwardBy: Self.lengthBytes)
    guard let checksum = source.readInteger(endianness: .little, as: UInt32.self),
      var frame = source.readSlice(length: Int(length) - Self.checksumBytes)
    else { preconditionFailure("\(source.readableBytes) readable bytes hold no frame of \(length)") }
    let whole = frame
    let head = Self.readHead(of: &frame)
    // The decoded head means nothing unless the checksum confirms it.
    let headBytes = whole.readableBytesView.prefix(whole.readableBytes - frame.readableBytes)
    guard let head, Self.checksum(of: headBytes) == checksum else {
      throw DecodingError("a frame of \(length) bytes that is damaged or comes from an unknown version")
    }
    let message = try Self.complete(head, with: &frame)
    guard frame.readableBytes == 0 else { throw DecodingError("\(frame.readableBytes) extra bytes in a frame") }
    return message
  }

  /// The part of a frame that precedes the batches.
  private enum Head {
    case message(Message)
    case append(AppendRequest, batches: UInt32, isFed: Bool)
  }

  private static func complete(_ head: Head, with frame: inout ByteBuffer) throws(DecodingError) -> Message {
    switch head {
    case .message(let message): return message
    case .append(var request, let count, let isFed):
      // No capacity is reserved for them: the number is untrusted.
      for _ in 0..<count {
        do throws(BatchError) {
          request.batches.append(try RecordBatch(decoding: &frame).detached())
        } catch {
          throw DecodingError("a damaged batch: \(error)")
        }
      }
      return isFed ? .fedEntries(request) : .appendRequest(request)
    }
  }

  private static func readHead(of frame: inout ByteBuffer) -> Head? {
    guard let kind = frame.readInteger(as: UInt8.self).flatMap(Kind.init), let term = frame.readTerm() else {
      return nil
    }
    switch kind {
    case .appendRequest, .fedEntries:
      guard let previous = frame.readEntryID(), let commit = frame.readIndex(),
        let count = frame.readInteger(endianness: .little, as: UInt32.self)
      else { return nil }
      return .append(
        AppendRequest(term: term, previous: previous, commitIndex: commit, batches: []), batches: count,
        isFed: kind == .fedEntries)
    default: return readMessage(kind, term, from: &frame).map { .message($0) }
    }
  }

  private static func readMessage(_ kind: Kind, _ term: Term, from frame: inout ByteBuffer) -> Message? {
    switch kind {
    case .voteRequest:
      guard let last = frame.readEntryID(), let flags = frame.readFlags() else { return nil }
      return .voteRequest(VoteRequest(term: term, last: last, isPreVote: flags.0, isTransfer: flags.1))
    case .voteResponse:
      return frame.readFlags().map { .voteResponse(VoteResponse(term: term, isPreVote: $0.0, isGranted: $0.1)) }
    case .appended, .rejected, .staleTerm:
      return readResult(kind, from: &frame).map { .appendResponse(AppendResponse(term: term, result: $0)) }
    case .heartbeat:
      guard let commit = frame.readIndex(), let round = frame.readNumber() else { return nil }
      return .heartbeat(Heartbeat(term: term, commitIndex: commit, round: round))
    case .heartbeatResponse:
      return frame.readNumber().map { .heartbeatResponse(HeartbeatResponse(term: term, round: $0)) }
    case .snapshot: return readSnapshot(from: &frame).map { .snapshot(InstallSnapshot(term: term, snapshot: $0)) }
    case .timeoutNow: return .timeoutNow(TimeoutNow(term: term))
    case .readIndexRequest:
      return frame.readNumber().map { .readIndexRequest(ReadIndexRequest(term: term, id: $0)) }
    case .readIndexResponse:
      guard let id = frame.readNumber(), let flag = frame.readInteger(as: UInt8.self), flag <= 1,
        let index = frame.readIndex(), flag == 1 || index == LogIndex(0)
      else { return nil }
      return .readIndexResponse(ReadIndexResponse(term: term, id: id, index: flag == 1 ? index : nil))
    case .feedOrder:
      guard let name = frame.readText(), let high = frame.readNumber(), let low = frame.readNumber(),
        let match = frame.readIndex()
      else { return nil }
      let learner = Peer(id: NodeID(name), incarnation: LogIncarnation(high: high, low: low))
      return .feedOrder(FeedOrder(term: term, learner: learner, match: match))
    case .appendRequest, .fedEntries: return nil
    }
  }

  private static func readResult(_ kind: Kind, from frame: inout ByteBuffer) -> AppendResponse.Result? {
    switch kind {
    case .appended:
      guard let matched = frame.readIndex(), let flushed = frame.readIndex() else { return nil }
      return .accepted(matched: matched, flushed: FlushedIndex(received: flushed))
    case .rejected:
      guard let previous = frame.readIndex(), let hint = frame.readEntryID() else { return nil }
      return .rejected(previous: previous, hint: hint)
    default: return .staleTerm
    }
  }

  private static func readSnapshot(from frame: inout ByteBuffer) -> Snapshot? {
    guard let next = frame.readIndex(), next >= LogIndex(1), let offset = frame.readNumber(),
      let lastTerm = frame.readTerm(), let index = frame.readIndex(), index < next,
      let encoded = frame.readPart(), let configuration = Configuration(decoding: encoded), let state = frame.readPart()
    else { return nil }
    return Snapshot(
      start: LogEnd(nextIndex: next, nextOffset: Offset(offset), lastTerm: lastTerm),
      configuration: ConfigurationHistory.Entry(index: index, configuration: configuration), state: state)
  }
}

extension ByteBuffer {
  fileprivate mutating func readNumber() -> UInt64? { readInteger(endianness: .little) }
  fileprivate mutating func readTerm() -> Term? { readNumber().map { Term($0) } }
  fileprivate mutating func readIndex() -> LogIndex? { readNumber().map { LogIndex($0) } }

  fileprivate mutating func readEntryID() -> EntryID? {
    guard let index = readIndex(), let term = readTerm() else { return nil }
    return EntryID(index: index, term: term)
  }

  /// Bits 0 and 1; no other is set.
  fileprivate mutating func readFlags() -> (Bool, Bool)? {
    guard let flags = readInteger(as: UInt8.self), flags <= 3 else { return nil }
    return (flags & 1 != 0, flags & 2 != 0)
  }

  /// Length as u32, then so many bytes.
  fileprivate mutating func readPart() -> ByteBuffer? {
    readInteger(endianness: .little, as: UInt32.self).flatMap { readSlice(length: Int($0)) }
  }
}
