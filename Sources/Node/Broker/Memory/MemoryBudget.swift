import NIOCore

/// Decides who may hold a node's memory for clients: requests, records that were read, and answers that are not taken. A value.
///
/// Reads ask first, and wait while their user is at its share. Requests arrive unasked, so there is also a hard limit, at which the
/// user that holds the most loses something. In both cases, holders that have stalled are ended first.
struct MemoryBudget {
  /// nil stands for all clients that have not logged in.
  typealias User = String?

  /// Holders that have to be told. Those that are ended are no longer counted.
  struct Effects: Equatable {
    var ended: [Int] = []
    var granted: [Int] = []
    var refused: [Int] = []
  }

  /// So many bytes are held without being counted: an idle consumer's request is smaller, and so is most of what it is sent.
  static let freeBytes = 8 << 10
  /// A holder without progress for this long gives way to reads that wait. A client that works takes an answer much sooner.
  static let stallTime = TimeAmount.seconds(3)
  /// Stalled holders with less than this part of their user's memory are spared. The rest keeps serving the reads that wait.
  private static let harmlessStallShare = 4
  /// A read is refused after this long, so that its client tries another node before its own deadline.
  static let longestWait = TimeAmount.seconds(10)

  private struct Holder {
    var user: User
    var bytes: Int
    /// The time of its last progress, and a number that orders equal times.
    var since: (time: NIODeadline, order: Int)
  }

  let capacity: Int
  private(set) var bytes = 0
  private var holders: [Int: Holder] = [:]
  private var used: [User: Int] = [:]
  private var waits: [Int: (bytes: Int, since: NIODeadline)] = [:]
  /// Holders that have stopped waiting stay in here until their turn comes.
  private var queue = FairQueue<Int>()
  private var order = 0

  init(capacity: Int) { self.capacity = capacity }

  /// Whether ``tick(now:)`` has work.
  var hasQueue: Bool { !queue.users.isEmpty }

  func bytes(of user: User) -> Int { used[user] ?? 0 }

  /// The users that hold memory get equal parts, and one more part stays free for a user that comes later.
  func share(of user: User) -> Int { capacity / (used.count + (used[user] == nil ? 2 : 1)) }

  /// With very many users the free part is small, so reads also wait for the last quarter, unless somebody is over its share.
  ///
  /// - Parameter own: what is counted now in place of `wanted`.
  private func hasMemory(for user: User, wanting wanted: Int, inPlaceOf own: Int = 0) -> Bool {
    let share = share(of: user)
    let held = bytes(of: user)
    // In a small budget, one large read would otherwise end the answer that its user is still taking.
    guard held == own || held - own + wanted <= capacity else { return false }
    return held < share && (bytes < usualBytes || used.values.contains { $0 > share })
  }

  /// All but the last quarter.
  private var usualBytes: Int { capacity - capacity / 4 }

  /// Counts what a holder has now, in place of what it had.
  mutating func note(_ holder: Int, of user: User, holds held: Int, madeProgress: Bool, now: NIODeadline) -> Effects {
    count(holder, of: user, held, madeProgress: madeProgress, now: now)
    return settle(now: now)
  }

  /// As ``note(_:of:holds:madeProgress:now:)``, for memory that is not taken yet. nil: it does not fit, and nothing has changed.
  mutating func reserve(_ holder: Int, of user: User, bytes wanted: Int, now: NIODeadline) -> Effects? {
    guard hasMemory(for: user, wanting: wanted, inPlaceOf: holders[holder]?.bytes ?? 0) else { return nil }
    return note(holder, of: user, holds: wanted, madeProgress: true, now: now)
  }

  /// As ``reserve(_:of:bytes:now:)``, for a read that was admitted and has turned out larger. A refusal wastes its work, so
  /// it may go beyond the share while the node has space.
  mutating func grow(_ holder: Int, of user: User, to wanted: Int, now: NIODeadline) -> Effects? {
    let own = holders[holder]?.bytes ?? 0
    guard wanted <= own || bytes - own + wanted <= usualBytes || bytes(of: user) == own else {
      return reserve(holder, of: user, bytes: wanted, now: now)
    }
    return note(holder, of: user, holds: wanted, madeProgress: true, now: now)
  }

  /// As ``note(_:of:holds:madeProgress:now:)``, for memory that was counted for `giver`, which is left with `rest`. In two
  /// steps, it would either be counted twice or be granted to a read that waits.
  mutating func pass(
    from giver: Int, leaving rest: Int, to holder: Int, of user: User, holds held: Int, now: NIODeadline
  ) -> Effects {
    if let owner = holders[giver] { count(giver, of: owner.user, rest, madeProgress: true, now: now) }
    return note(holder, of: user, holds: held, madeProgress: true, now: now)
  }

  /// The holder will be granted the bytes or refused, unless it is removed before.
  mutating func wait(_ holder: Int, of user: User, for wanted: Int, now: NIODeadline) -> Effects {
    waits[holder] = (wanted, now)
    queue.append(holder, of: user)
    return settle(now: now)
  }

  mutating func remove(_ holder: Int, now: NIODeadline) -> Effects {
    waits[holder] = nil
    uncount(holder)
    return settle(now: now)
  }

  /// Ends stalled holders, the largest first, for the reads that wait, and refuses those that have waited too long.
  mutating func tick(now: NIODeadline) -> Effects {
    var effects = Effects()
    let stalled = holders.filter { now - $0.value.since.time >= Self.stallTime }
      .sorted { (-$0.value.bytes, $0.value.since.order) < (-$1.value.bytes, $1.value.since.order) }
    let hoarders = Dictionary(stalled.map { ($0.value.user, $0.value.bytes) }, uniquingKeysWith: +)
      .filter { $0.value * Self.harmlessStallShare >= bytes(of: $0.key) }
    for (number, holder) in stalled where holders[number] != nil && hoarders[holder.user] != nil {
      // A user that is at its share gains nothing from the memory of others.
      guard queue.users.contains(where: { $0 == holder.user || bytes(of: $0) < share(of: $0) }) else { continue }
      uncount(number)
      effects.ended.append(number)
      settle(&effects, now: now)
    }
    for user in queue.users {
      while let first = queue.first(of: user), waits[first].map({ now - $0.since >= Self.longestWait }) ?? true {
        queue.removeFirst(of: user)
        if waits.removeValue(forKey: first) != nil { effects.refused.append(first) }
      }
    }
    // A smaller read may have waited behind one that was refused.
    settle(&effects, now: now)
    return effects
  }

  private mutating func settle(now: NIODeadline) -> Effects {
    var effects = Effects()
    settle(&effects, now: now)
    return effects
  }

  private mutating func settle(_ effects: inout Effects, now: NIODeadline) {
    while true {
      while bytes > capacity, let victim = longestStalledOfLargestUser {
        uncount(victim)
        effects.ended.append(victim)
      }
      guard let index = queue.users.firstIndex(where: hasMemoryForFirstWait) else { return }
      let user = queue.users[index]
      guard let holder = queue.removeFirst(of: user), let wait = waits.removeValue(forKey: holder) else { continue }
      count(holder, of: user, wait.bytes, madeProgress: true, now: now)
      effects.granted.append(holder)
    }
  }

  private func hasMemoryForFirstWait(of user: User) -> Bool {
    hasMemory(for: user, wanting: queue.first(of: user).flatMap { waits[$0]?.bytes } ?? 0)
  }

  /// Holders far below the user's average are spared: idle consumers make no progress either, and ending them would free little.
  private var longestStalledOfLargestUser: Int? {
    let most = used.values.max()
    let candidates = holders.filter { used[$0.value.user] == most }
    let average = candidates.values.reduce(0) { $0 + $1.bytes } / max(1, candidates.count)
    return candidates.lazy.filter { $0.value.bytes >= average / 2 }.min { $0.value.since.order < $1.value.since.order }?
      .key
  }

  private mutating func count(_ holder: Int, of user: User, _ held: Int, madeProgress: Bool, now: NIODeadline) {
    guard held > Self.freeBytes else { return uncount(holder) }
    order += 1
    let since = madeProgress ? nil : holders[holder]?.since
    // Removing a key costs much more than changing its value, and a busy connection comes here for each answer.
    let before = holders.updateValue(Holder(user: user, bytes: held, since: since ?? (now, order)), forKey: holder)
    if let before, before.user == user { return add(held - before.bytes, to: user) }
    if let before { add(-before.bytes, to: before.user) }
    add(held, to: user)
  }

  private mutating func uncount(_ number: Int) {
    if let holder = holders.removeValue(forKey: number) { add(-holder.bytes, to: holder.user) }
  }

  private mutating func add(_ difference: Int, to user: User) {
    let total = bytes(of: user) + difference
    used[user] = total > 0 ? total : nil
    bytes += difference
  }
}
