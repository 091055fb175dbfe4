/// Future events, the soonest first. Events with the same time keep the order in which they were pushed.
package struct EventHeap<Payload> {
  private var order = EventOrder()
  private var payloads: [Payload?] = []

  package init() {}

  var count: Int { order.count }

  package mutating func push(_ payload: Payload, at time: VirtualTime) {
    let slot = order.push(at: time)
    if slot < payloads.count { payloads[slot] = payload } else { payloads.append(payload) }
  }

  package mutating func pop() -> (time: VirtualTime, payload: Payload)? {
    guard let (time, slot) = order.pop() else { return nil }
    guard let payload = payloads[slot].take() else { preconditionFailure("an event without payload") }
    return (time, payload)
  }
}

/// The heap itself. It is not generic, because other modules would call it unspecialized, which costs a tenth of a simulation's time.
private struct EventOrder {
  private struct Key {
    var time: VirtualTime
    var order: UInt64
    /// The payload stays in this slot while keys move.
    var slot: Int

    func precedes(_ other: Key) -> Bool {
      time == other.time ? order < other.order : time < other.time
    }
  }

  private var keys: [Key] = []
  private var freeSlots: [Int] = []
  private var nextOrder: UInt64 = 0

  var count: Int { keys.count }

  /// - Returns: a slot that was freed, or else the next new one.
  mutating func push(at time: VirtualTime) -> Int {
    let key = Key(time: time, order: nextOrder, slot: freeSlots.popLast() ?? keys.count)
    nextOrder += 1
    keys.append(key)
    var position = keys.count - 1
    while position > 0 {
      let parent = (position - 1) / 2
      guard key.precedes(keys[parent]) else { break }
      keys[position] = keys[parent]
      position = parent
    }
    keys[position] = key
    return key.slot
  }

  mutating func pop() -> (time: VirtualTime, slot: Int)? {
    guard let first = keys.first, let last = keys.popLast() else { return nil }
    if !keys.isEmpty { sink(last) }
    freeSlots.append(first.slot)
    return (first.time, first.slot)
  }

  private mutating func sink(_ key: Key) {
    var position = 0
    while true {
      var child = 2 * position + 1
      guard child < keys.count else { break }
      if child + 1 < keys.count, keys[child + 1].precedes(keys[child]) { child += 1 }
      guard keys[child].precedes(key) else { break }
      keys[position] = keys[child]
      position = child
    }
    keys[position] = key
  }
}
