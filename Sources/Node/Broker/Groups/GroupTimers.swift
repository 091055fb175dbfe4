import NIOCore
import ReplicatedState

/// When each group has to be looked at, at the latest. Asking 10,000 groups for their deadlines at every tick would hold up the event loop.
struct GroupTimers {
  private var deadlines: [String: NIODeadline] = [:]
  private var order = Ranking<NIODeadline, String>()

  func has(_ group: String) -> Bool { deadlines[group] != nil }

  /// An earlier time stays. nil adds nothing.
  mutating func check(_ group: String, by deadline: NIODeadline?) {
    // First removed, so that a deleted group's spelling of the name does not stay as the key.
    let earlier = deadlines.removeValue(forKey: group)
    if let earlier { order.remove(group, at: earlier) }
    guard let due = deadline.map({ min($0, earlier ?? $0) }) ?? earlier else { return }
    deadlines[group] = due
    order.insert(group, at: due)
  }

  /// In order.
  mutating func takeExpired(at now: NIODeadline) -> [String] {
    var expired: [String] = []
    while let first = order.first, first.rank <= now {
      order.remove(first.key, at: first.rank)
      deadlines[first.key] = nil
      expired.append(first.key)
    }
    return expired.sorted()
  }
}
