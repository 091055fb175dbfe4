/// The requests that wait for the leader's confirmation. However many there are, one question is under way at a time.
///
/// An answer serves only those that came before its question was sent, so a request waits for at most two.
struct ConfirmationQueue<Waiter> {
  enum Admission: Equatable {
    /// No question is under way or due, so the caller has to arrange one.
    case first
    case queued
    case full
  }

  private let capacity: Int
  private var waiters: [(user: String?, waiter: Waiter)] = []
  private var counts: [String?: Int] = [:]
  /// The question under way serves this many of the first waiters.
  private var covered = 0

  init(capacity: Int) { self.capacity = capacity }

  var isEmpty: Bool { waiters.isEmpty }

  /// A user gets no more places than stay free, so that one that is refused again and again keeps nobody out.
  mutating func add(_ waiter: Waiter, of user: String?) -> Admission {
    guard counts[user, default: 0] < capacity - waiters.count else { return .full }
    counts[user, default: 0] += 1
    waiters.append((user, waiter))
    return waiters.count == 1 ? .first : .queued
  }

  mutating func questionSent() { covered = waiters.count }

  /// Returns those that get the answer. A failure goes to all, so that nobody waits through two timeouts.
  mutating func answered(isConfirmed: Bool) -> [Waiter] {
    let served = Array(waiters.prefix(isConfirmed ? covered : .max))
    waiters.removeFirst(served.count)
    covered = 0
    counts = waiters.reduce(into: [:]) { $0[$1.user, default: 0] += 1 }
    return served.map(\.waiter)
  }
}
