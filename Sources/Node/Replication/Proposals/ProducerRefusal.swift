import CommitLog
import LogFormat

/// A lasting state in which a leader refuses producers.
enum ProducerRefusal: Hashable, Sendable, CustomStringConvertible {
  /// The leader's own disk takes no records.
  case diskFull(isHeld: Bool)
  /// The space left on a quorum's disks is needed to free more.
  case diskSpaceLow(DiskSpace, isHeld: Bool)
  /// The smallest voter could not keep track of more records. The text is the remedy.
  case memoryFull(String)
  case overloaded
  case tooManyProducers

  static let labels = ["disk_full", "disk_space_low", "memory_full", "overloaded", "too_many_producers"]

  /// A lack of inodes counts as a lack of space, and neither an error nor a member's report says which it is.
  private static let inodeHint = ". If df shows free space, inodes have run out: see df -i"

  /// In the metric and the log.
  var label: String {
    switch self {
    case .diskFull: "disk_full"
    case .diskSpaceLow: "disk_space_low"
    case .memoryFull: "memory_full"
    case .overloaded: "overloaded"
    case .tooManyProducers: "too_many_producers"
    }
  }

  var description: String {
    switch self {
    case .diskFull(let isHeld):
      "producers are refused because the leader's disk takes no records; \(Self.remedyForSpace(isHeld: isHeld))"
        + Self.inodeHint
    case .diskSpaceLow(let space, let isHeld):
      "producers are refused because a quorum has only \(space.freeBytes >> 20) MiB of disk space free, and "
        + "\(space.requiredBytes >> 20) MiB must stay free; \(Self.remedyForSpace(isHeld: isHeld))" + Self.inodeHint
    case .memoryFull(let remedy):
      "producers are refused because no memory is left to keep track of more records in so many partitions: \(remedy)"
    case .overloaded:
      "producers are refused because they send more than a quorum commits; check the members' disks and network, or "
        + "send less"
    case .tooManyProducers:
      "new idempotent producers are refused because a team has used up its share of the producer table (the leader's "
        + "log names it); reuse producers instead of creating one for each record"
    }
  }

  /// During a hold no merge runs, so deleting records would free nothing.
  static func remedyForSpace(isHeld: Bool) -> String {
    isHeld
      ? "the hold keeps all records: enlarge the volumes, or let expired records and deleted topics go with "
        + "'logctl cluster resume'"
      : "delete a topic with --purge, lower a retention or enlarge the volumes"
  }
}

/// Tells a lasting state from single refusals, which clients get over by retrying. A value; time is counted in ticks of a second.
struct RefusalStreak {
  /// Refusals must go on for this many ticks.
  private let lasting: Int
  /// This many ticks without one end the streak.
  private let quiet: Int
  private var now = 0
  private var streak: ClosedRange<Int>?

  /// Bursts are normal, and clients retry within seconds.
  static let overload = RefusalStreak(lasting: 30, quiet: 10)
  /// The first refusal shows that the table is full, and clients are told to wait long.
  static let fullTable = RefusalStreak(lasting: 1, quiet: 120)

  private init(lasting: Int, quiet: Int) { (self.lasting, self.quiet) = (lasting, quiet) }

  var isLasting: Bool { streak?.count ?? 0 >= lasting }

  mutating func refused() { streak = (streak?.lowerBound ?? now)...now }

  mutating func tick() {
    now += 1
    if let last = streak?.upperBound, now - last > quiet { streak = nil }
  }
}
