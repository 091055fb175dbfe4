/// A short hash of a locked record's key, from which a new leader knows the key even if the record is gone.
///
/// The table has no field for it. So a lock is stored with its duration raised to the next second, and with the tag as
/// the milliseconds. A leader that knows no tags merely inherits a lock that is up to two seconds longer.
struct KeyTag: Hashable, Sendable {
  /// A tag is less than this, the milliseconds of a second.
  private static let count: UInt32 = 1000

  /// It is 1 for a record without a key. It is never 0, because locks without a tag mostly last whole seconds.
  private let value: UInt32

  init(_ key: KeyHash?) { value = key.map { 2 + UInt32($0.value % UInt64(Self.count - 2)) } ?? 1 }

  /// Returns nil if the lock was stored without a tag, or under another duration than the queue has now.
  init?(storedMilliseconds: UInt32, settings: GroupSettings) {
    value = storedMilliseconds % Self.count
    guard value > 0, self.storedMilliseconds(settings) == storedMilliseconds else { return nil }
  }

  func storedMilliseconds(_ settings: GroupSettings) -> UInt32 {
    (settings.lockMilliseconds / Self.count + 1) * Self.count + value
  }
}
