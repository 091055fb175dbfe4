import NIOCore

/// When each group has to be looked at, at the latest. Asking 10,000 groups for their deadlines at every tick would hold up the event loop.
struct GroupTimers {
  private var deadlines: [String: NIODeadline] = [:]

  func has(_ group: String) -> Bool { deadlines[group] != nil }

  /// An earlier time stays. nil adds nothing.
  mutating func check(_ group: String, by deadline: NIODeadline?) {
    if let deadline { deadlines[group] = min(deadline, deadlines[group] ?? deadline) }
  }

  /// In order.
  mutating func takeExpired(at now: NIODeadline) -> [String] {
    let expired = deadlines.compactMap { $0.value <= now ? $0.key : nil }.sorted()
    for group in expired { deadlines[group] = nil }
    return expired
  }
}
