import ReplicatedState

/// A hash of a locked record's key, from which a new leader knows the key even if the record is gone.
enum KeyTag: Hashable, Sendable {
  /// The value of ``UnfinishedRange/State/keyHash``.
  case full(UInt64)
  /// Cluster version 5 had no field for a hash. It stored a lock with its duration raised to the next second, and with
  /// this as the milliseconds.
  case short(UInt32)

  /// A short tag is less than this, the milliseconds of a second.
  private static let shortCount: UInt32 = 1000

  /// The value is 1 for a record without a key. It is never 0, which stands for a lock without a tag.
  init(_ key: KeyHash?, isFull: Bool) {
    if isFull {
      self = .full(key.map { max(2, $0.value) } ?? 1)
    } else {
      self = .short(key.map { 2 + UInt32($0.value % UInt64(Self.shortCount - 2)) } ?? 1)
    }
  }

  /// Returns nil if the lock was stored without a tag, or with a short one under another duration than the queue has now.
  init?(of lock: UnfinishedRange.State, settings: GroupSettings) {
    guard lock.keyHash == 0 else {
      self = .full(lock.keyHash)
      return
    }
    let value = lock.backoffMilliseconds % Self.shortCount
    self = .short(value)
    guard value > 0, storedMilliseconds(settings) == lock.backoffMilliseconds else { return nil }
  }

  var storedHash: UInt64 { if case .full(let hash) = self { hash } else { 0 } }

  func storedMilliseconds(_ settings: GroupSettings) -> UInt32 {
    guard case .short(let value) = self else { return settings.lockMilliseconds }
    return (settings.lockMilliseconds / Self.shortCount + 1) * Self.shortCount + value
  }
}
