import NIOCore

/// Finds out whether a recall would reach a Java consumer, before that is moved. It is a value.
///
/// A recall needs metadata, which Java asks for on an idle connection if it has one. That may have died unnoticed, and
/// Java would then stay at a silent follower for 30 seconds. So the leader provokes such requests while it still serves
/// the consumer. Java has only one under way at a time, so a second one proves that the first answer has arrived.
struct Rehearsal {
  /// Java has given up on a dead connection after this time.
  private static let lifetime = TimeAmount.seconds(30)

  /// The reader's connection. Followers cannot tell the readers of one client apart, so these take turns.
  let connection: Int
  private(set) var end = NIODeadline.distantPast
  private(set) var isWaiting = false
  private(set) var hasPassed = false
  private var askedMembers: Set<Int32> = []

  init(connection: Int) { self.connection = connection }

  mutating func noteProvoked(at now: NIODeadline) {
    isWaiting = true
    end = now + Self.lifetime
  }

  mutating func noteMetadata(from member: Int32) {
    guard exchange(&isWaiting, with: false) else { return }
    hasPassed = !askedMembers.insert(member).inserted
  }
}
