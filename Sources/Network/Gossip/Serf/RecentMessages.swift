/// Events or queries that were heard, of the newest times, so that none is passed on twice.
struct RecentMessages<Message: Equatable & Sendable>: Sendable {
  private struct Slot {
    let time: LamportTime
    var messages: [Message]
    var bytes: Int
  }

  /// At its time modulo their number.
  private var slots: [Slot?] = Array(repeating: nil, count: Self.times)
  private(set) var bytes = 0
  let maximumBytes: Int

  /// Serf's event and query buffers.
  private static var times: Int { 512 }
  /// The most messages with the same Lamport time: this many nodes may send before they hear each other.
  private static var messagesOfOneTime: Int { 64 }
  /// The memory cost of a remembered message beyond its own size, in bytes.
  private static var overhead: Int { 64 }

  init(maximumBytes: Int) {
    self.maximumBytes = maximumBytes
  }

  enum Novelty: Hashable {
    case new, known, old, noSpace
  }

  mutating func hear(_ message: Message, bytes size: Int, time: LamportTime, clock: LamportTime) -> Novelty {
    let times = UInt64(Self.times)
    guard time.value + times >= clock.value else { return .old }
    let index = Int(time.value % times)
    let size = size + Self.overhead
    if var slot = slots[index], slot.time == time {
      if slot.messages.contains(message) { return .known }
      guard slot.messages.count < Self.messagesOfOneTime else { return .noSpace }
      slot.messages.append(message)
      slot.bytes += size
      slots[index] = slot
    } else if let slot = slots[index], slot.time > time {
      return .old
    } else {
      bytes -= slots[index]?.bytes ?? 0
      slots[index] = Slot(time: time, messages: [message], bytes: size)
    }
    bytes += size
    dropOldest(keeping: index)
    return .new
  }

  /// The newest stays, whatever its size.
  private mutating func dropOldest(keeping newest: Int) {
    while bytes > maximumBytes {
      let others = slots.indices.filter { $0 != newest && slots[$0] != nil }
      guard let oldest = others.min(by: { slots[$0]?.time ?? LamportTime(0) < slots[$1]?.time ?? LamportTime(0) })
      else { return }
      bytes -= slots[oldest]?.bytes ?? 0
      slots[oldest] = nil
    }
  }

  /// In the order of their times.
  var all: [(time: LamportTime, messages: [Message])] {
    slots.compactMap { $0.map { ($0.time, $0.messages) } }.sorted { $0.time < $1.time }
  }
}

/// Joins and leaves of members that this node does not know yet: gossip may bring them before the member.
struct RecentIntents: Sendable {
  enum Kind: Hashable, Sendable {
    case join, leave
  }

  struct Intent: Hashable, Sendable {
    let kind: Kind
    let time: LamportTime
    let heard: GossipInstant
  }

  private var intents: [MemberName: Intent] = [:]
  let maximum: Int

  init(maximum: Int) {
    self.maximum = maximum
  }

  var count: Int { intents.count }

  subscript(name: MemberName) -> Intent? { intents[name] }

  /// Whether the message is new, and to be passed on; nil when there is no space for it.
  mutating func hear(_ kind: Kind, of name: MemberName, time: LamportTime, at now: GossipInstant) -> Bool? {
    if let known = intents[name] {
      guard time > known.time else { return false }
    } else if intents.count >= maximum {
      return nil
    }
    intents[name] = Intent(kind: kind, time: time, heard: now)
    return true
  }

  mutating func forget(olderThan age: Duration, at now: GossipInstant) {
    intents = intents.filter { now.since($0.value.heard) <= age }
  }
}

/// Serf's logical clock: what is said after something was heard has a later time (Lamport 1978).
struct LamportClock: Hashable, Sendable {
  /// The time of the next message. It starts at 1, because 0 stands for a member that has sent nothing.
  private(set) var time = LamportTime(1)

  /// Nobody says so much in earnest, and a clock that is set so high would soon be at its end.
  private static let implausible = LamportTime(1 << 62)

  /// Whether the time may be believed.
  static func isPlausible(_ time: LamportTime) -> Bool { time < implausible }

  mutating func witness(_ other: LamportTime) {
    guard other >= time, Self.isPlausible(other) else { return }
    time = LamportTime(other.value + 1)
  }

  mutating func increment() { time = LamportTime(time.value + 1) }
}
