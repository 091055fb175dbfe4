import HTTPTypes
import LogFormat
import NIOCore

/// Writes the events of a stream (HTML, §9.2), and keeps the position that their IDs tell. A value.
struct ServerSentEvents {
  /// How soon a browser reconnects: about as long as an election takes.
  private static let retryMilliseconds = 1000
  private static let opening = "retry: \(retryMilliseconds)\n\n"

  private var position: StreamPosition
  /// Whether the client has been told the position.
  private var isTold = false
  /// Written and not taken.
  private(set) var pending = ByteBuffer(string: opening)

  /// The partition whose records are written, as its place in the position.
  private var slot = 0
  /// The text of an event before and after that partition's offset, up to the members of the record.
  private var frame = (before: "", after: "")

  init(from position: StreamPosition) { self.position = position }

  /// The offset of the next record that the client lacks in the present partition.
  var next: Offset { position.partitions[slot].next }

  /// The next records are of this partition.
  mutating func turn(to slot: Int) {
    self.slot = slot
    let id = position.text(around: slot)
    frame = ("id: \(id.before)", "\(id.after)\ndata: {\"partition\":\(position.partitions[slot].index),")
  }

  mutating func reserve(bytes: Int) { pending.reserveCapacity(bytes) }

  mutating func take() -> ByteBuffer {
    defer { pending = ByteBuffer() }
    return pending
  }

  mutating func write(_ record: RecordView) {
    let next = record.offset.advanced(by: 1)
    position.partitions[slot].next = next
    isTold = true
    pending.writeString(frame.before)
    pending.write(decimal: next.rawValue)
    pending.writeString(frame.after)
    JSONRecords.finishObject(with: record, in: &pending)
    pending.write("\n\n")
  }

  /// Passes offsets without a record for the client, such as those of an aborted transaction.
  mutating func pass(to next: Offset) {
    guard next > position.partitions[slot].next else { return }
    position.partitions[slot].next = next
    isTold = false
  }

  mutating func add(_ partitions: [(index: Int, next: Offset)]) {
    position.partitions += partitions
    isTold = false
  }

  /// Gives the client an ID where no record has. Without one at the start, it would lose what is appended while it reconnects; with
  /// an old one, retention could pass it though it has missed nothing.
  mutating func tellPosition() {
    guard !isTold else { return }
    isTold = true
    let partitions = position.partitions.map { #"{"partition":\#($0.index),"next_offset":\#($0.next)}"# }
    pending.writeString(
      "event: position\nid: \(position)\ndata: {\"partitions\":[\(partitions.joined(separator: ","))]}\n\n")
  }

  mutating func keepAlive() { pending.writeString(": keep-alive\n\n") }

  /// - Parameter refusal: nil: the stream has caught up, and does not follow.
  mutating func end(_ refusal: Refusal?) { Self.writeEnd(refusal, to: &pending) }

  /// A whole stream that ends before it has a position.
  static func ended(by refusal: Refusal) -> ByteBuffer {
    var buffer = ByteBuffer(string: opening)
    writeEnd(refusal, to: &buffer)
    return buffer
  }

  /// Not called `error`, which is a browser's own event for a lost connection.
  private static func writeEnd(_ refusal: Refusal?, to buffer: inout ByteBuffer) {
    buffer.writeString("event: end\ndata: {\"status\":\(refusal?.status.code ?? 200)")
    if let refusal {
      buffer.writeString(#","error":"#)
      buffer.write(text: refusal.text, .lineFeed)
    }
    buffer.writeString("}\n\n")
  }
}
