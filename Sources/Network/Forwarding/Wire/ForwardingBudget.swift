import Basics
import Transport

/// Bounds the bytes of the calls that wait for a leader or for its answer. It is a value.
struct ForwardingBudget {
  /// This is as much as a leader takes before a commit.
  static let defaultCapacity = 64 << 20
  /// Each call counts as this much besides its messages, which bounds their number too.
  static let callBytes = 4 << 10

  let capacity: Int
  private(set) var bytes = 0
  private var held: [ConnectionTable.Owner: Int] = [:]

  init(capacity: Int = defaultCapacity) { self.capacity = capacity }

  /// The last reservation of an owner may exceed its share, so that a request of any permitted size can pass.
  mutating func reserve(_ wanted: Int, for owner: ConnectionTable.Owner) -> Bool {
    guard TeamShare.allowsMore(held: held[owner, default: 0], free: capacity - bytes) else { return false }
    held[owner, default: 0] += wanted
    bytes += wanted
    return true
  }

  mutating func release(_ freed: Int, of owner: ConnectionTable.Owner) {
    let left = held[owner, default: 0] - freed
    precondition(left >= 0, "\(owner) has released more than it had reserved")
    held[owner] = left > 0 ? left : nil
    bytes -= freed
  }
}
