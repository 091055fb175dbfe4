import LogFormat
import ReplicatedState

/// With key order, the inherited locks whose keys are not known, and the records that might have one of those keys.
///
/// A lock leaves when its record has been read. If compaction or retention has removed that, it stays until it ends.
struct UnknownKeys: Sendable {
  /// The records that have yet to be read.
  var unread = UnfinishedRanges()
  /// The locks without a ``KeyTag``. Any record might have their keys.
  private(set) var untagged = UnfinishedRanges()
  private(set) var tags: [Offset: KeyTag] = [:]
  private(set) var waitingCount = 0
  private var byTag: [KeyTag: (locks: Int, waiting: [UnfinishedRange])] = [:]

  var holdsUpAllKeys: Bool { !unread.isEmpty || !untagged.isEmpty }

  mutating func insert(_ range: UnfinishedRange, tag: KeyTag?) {
    unread.insert(range)
    guard let tag else { return untagged.insert(range) }
    for distance in 0..<range.offsets.length { tags[range.offsets.lowerBound.advanced(by: distance)] = tag }
    byTag[tag, default: (0, [])].locks += range.offsets.length
  }

  /// Keeps a record back if a lock has the tag of its key.
  ///
  /// - Returns: whether the record has to wait.
  mutating func holdUp(_ record: UnfinishedRange, key: KeyHash) -> Bool {
    guard !byTag.isEmpty,
      let tag = [KeyTag(key, isFull: true), KeyTag(key, isFull: false)].first(where: { byTag[$0] != nil })
    else { return false }
    byTag[tag]?.waiting.append(record)
    waitingCount += 1
    return true
  }

  /// - Returns: the records that no longer have to wait.
  mutating func removeLocks(_ offsets: Range<Offset>) -> [UnfinishedRange] {
    untagged.remove(offsets)
    var freed: [UnfinishedRange] = []
    for offset in tags.keys(in: offsets) {
      guard let tag = tags.removeValue(forKey: offset) else { continue }
      byTag[tag]?.locks -= 1
      if byTag[tag]?.locks == 0 { freed += byTag.removeValue(forKey: tag)?.waiting ?? [] }
    }
    waitingCount -= freed.count
    return freed
  }
}
