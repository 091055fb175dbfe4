import NIOCore

/// When each group has to be looked at, at the latest. Asking 10,000 groups for their deadlines at every tick would hold up the event loop.
struct GroupTimers {
  private var deadlines: [String: NIODeadline] = [:]

  func has(_ group: String) -> Bool { deadlines[group] != nil }

  /// An earlier time stays. nil adds nothing.
  mutating func check(_ group: String, by deadline: NIODeadline?) {
    // First removed, so that a deleted group's spelling of the name does not stay as the key.
    let earlier = deadlines.removeValue(forKey: group)
    deadlines[group] = deadline.map { min($0, earlier ?? $0) } ?? earlier
  }

  /// In order.
  mutating func takeExpired(at now: NIODeadline) -> [String] {
    let expired = deadlines.compactMap { $0.value <= now ? $0.key : nil }.sorted()
    for group in expired { deadlines[group] = nil }
    return expired
  }
}
