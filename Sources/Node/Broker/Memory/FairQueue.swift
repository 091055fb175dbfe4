import NIOCore

/// A queue for each user, served in turn, so that one user's backlog does not delay the others. A value.
struct FairQueue<Element> {
  /// Those that have something in the queue, in the order of their turns.
  private(set) var users: [String?] = []
  private var queues: [String?: CircularBuffer<Element>] = [:]

  func first(of user: String?) -> Element? { queues[user]?.first }

  mutating func append(_ element: Element, of user: String?) {
    if queues[user] == nil { users.append(user) }
    queues[user, default: CircularBuffer()].append(element)
  }

  /// The user's next turn comes after those of all others.
  @discardableResult
  mutating func removeFirst(of user: String?) -> Element? {
    guard let element = queues[user]?.popFirst() else { return nil }
    users.removeAll { $0 == user }
    if queues[user]?.isEmpty == true { queues[user] = nil } else { users.append(user) }
    return element
  }

  /// Serves the user with the fewest elements in progress, so that its short jobs do not alternate with another user's long ones.
  ///
  /// - Parameter running: the user of each element in progress.
  mutating func removeFirst(beside running: [String?]) -> (user: String?, element: Element)? {
    func load(_ user: String?) -> Int { running.count { $0 == user } }
    guard let user = users.min(by: { load($0) < load($1) }) else { return nil }
    return removeFirst(of: user).map { (user, $0) }
  }
}
