import LogFormat
import NIOCore
import ReplicaInterface

/// The reads of the disk that were begun for the next requests of consumers that are behind. A value: the shell reads.
///
/// A consumer has one Fetch in flight, so otherwise the disk would be idle while it receives, and it would be idle during the reads.
struct ReadAhead<Read> {
  struct Reader: Hashable {
    var connection: Int
    var partition: PartitionNumber
    var isolation: Isolation
  }

  private struct Slot {
    var reader: Reader
    /// The offsets that the read is known to have. Until it has ended, that is only the first.
    var offsets: Range<Offset>
    var bytes: Int
    var began: NIODeadline
    var read: Read
  }

  /// A consumer that takes longer between an answer and its next Fetch is not waiting for the disk.
  static var longestPause: TimeAmount { .milliseconds(250) }
  /// A read that is not used by then is dropped.
  static var lifetime: TimeAmount { .seconds(2) }
  static var maximumBytes: Int { 64 << 20 }
  /// Four ordinary answers to a Fetch: clients differ in which partitions they put first.
  static var maximumBytesOfConnection: Int { 16 << 20 }
  /// A read has a whole batch, however little was asked for.
  private static var leastBytes: Int { 1 << 20 }

  private let capacityBytes: Int
  /// At most 64, the oldest first.
  private var slots: [Slot] = []

  init(capacityBytes: Int = maximumBytes) { self.capacityBytes = capacityBytes }

  /// It stays until the reader has moved on, for an answer may be too full to take it.
  func read(for reader: Reader, at offset: Offset, now: NIODeadline) -> Read? {
    slots.first { $0.reader == reader && $0.offsets.contains(offset) && now - $0.began < Self.lifetime }?.read
  }

  /// Notes that the read which has `offset` reaches up to `end`. An answer that takes only a part then leaves the rest for the next.
  mutating func extend(for reader: Reader, at offset: Offset, to end: Offset) {
    guard let index = slots.firstIndex(where: { $0.reader == reader && $0.offsets.contains(offset) }), offset < end
    else { return }
    slots[index].offsets = offset..<end
  }

  /// The reader will ask for `offset` next.
  mutating func move(_ reader: Reader, to offset: Offset) {
    slots.removeAll { $0.reader == reader && !$0.offsets.contains(offset) }
  }

  /// Calls `start` unless the read is there already, or the limits allow no more. `start` returns nil if no read is needed.
  ///
  /// - Returns: false if the limits allow no more.
  mutating func begin(
    for reader: Reader, at offset: Offset, bytes: Int, now: NIODeadline, start: () -> Read?
  ) -> Bool {
    expire(at: now)
    move(reader, to: offset)
    guard !slots.contains(where: { $0.reader == reader }) else { return true }
    let bytes = max(bytes, Self.leastBytes)
    let own = slots.reduce(bytes) { $0 + ($1.reader.connection == reader.connection ? $1.bytes : 0) }
    guard own <= Self.maximumBytesOfConnection, slots.reduce(bytes, { $0 + $1.bytes }) <= capacityBytes else {
      return false
    }
    if let read = start() {
      slots.append(Slot(reader: reader, offsets: offset..<offset.advanced(by: 1), bytes: bytes, began: now, read: read))
    }
    return true
  }

  mutating func expire(at now: NIODeadline) { slots.removeAll { now - $0.began >= Self.lifetime } }
}
