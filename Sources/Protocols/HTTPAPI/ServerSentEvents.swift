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

  init(from position: StreamPosition) { self.position = position }

  /// The offset of the next record that the client lacks.
  func next(in slot: Int) -> Offset { position.partitions[slot].next }

  mutating func take() -> ByteBuffer {
    defer { pending = ByteBuffer() }
    return pending
  }

  /// - Parameter slot: of the partition, in the position.
  /// - Returns: false for a record that the client has already: a batch may begin before the position.
  mutating func record(_ record: TopicRecord, at offset: Offset, slot: Int) -> Bool {
    guard offset >= position.partitions[slot].next else { return false }
    position.partitions[slot].next = offset.advanced(by: 1)
    isTold = true
    pending.writeString("id: \(position)\ndata: ")
    JSONRecords.write(record, at: offset, in: position.partitions[slot].index, to: &pending)
    pending.writeString("\n\n")
    return true
  }

  /// Passes offsets without a record for the client, such as those of an aborted transaction.
  mutating func pass(to next: Offset, slot: Int) {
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
      JSONRecords.write(string: refusal.text, to: &buffer)
    }
    buffer.writeString("}\n\n")
  }
}
