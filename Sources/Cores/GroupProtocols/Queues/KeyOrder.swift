import LogFormat
package import NIOCore
import ReplicatedState

/// Stands for a record's key. Two keys with one hash are only ordered more strictly than they need to be.
package struct KeyHash: Hashable, Sendable {
  let value: UInt64

  /// FNV-1a, because Swift's own hash differs between runs, and a simulation must replay.
  package init(_ key: ByteBuffer) {
    value = key.withUnsafeReadableBytes { $0.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 } }
  }
}

/// The unfinished records of each key, as linked lists in the order of their offsets. Only the first of a list may be delivered.
struct KeyOrder: Sendable {
  private struct Link {
    var key: KeyHash
    var next: (offset: Offset, state: UnfinishedRange.State)?
  }

  private var links: [Offset: Link] = [:]
  private var lastOfKey: [KeyHash: Offset] = [:]

  /// The number of records that wait behind another one.
  var blockedCount: Int { links.count - lastOfKey.count }

  func key(at offset: Offset) -> KeyHash? { links[offset]?.key }

  func contains(_ key: KeyHash) -> Bool { lastOfKey[key] != nil }

  /// - Returns: whether the record is the first of its key.
  mutating func append(_ offset: Offset, _ state: UnfinishedRange.State, key: KeyHash) -> Bool {
    links[offset] = Link(key: key)
    guard let previous = lastOfKey.updateValue(offset, forKey: key) else { return true }
    links[previous]?.next = (offset, state)
    return false
  }

  /// - Returns: the records that are the first of their keys now.
  mutating func finish(_ offsets: Range<Offset>) -> [UnfinishedRange] {
    links.keys(in: offsets).compactMap { offset in
      guard let link = links.removeValue(forKey: offset) else { return nil }
      if link.next == nil { lastOfKey[link.key] = nil }
      return link.next.map { UnfinishedRange(Range(only: $0.offset), $0.state) }
    }
  }
}

extension Dictionary where Key == Offset {
  /// Returns the keys that lie in the range, in ascending order.
  func keys(in offsets: Range<Offset>) -> [Offset] {
    // A hole may span billions of offsets.
    if offsets.length > count { return keys.filter(offsets.contains).sorted() }
    return (0..<offsets.length).lazy.map { offsets.lowerBound.advanced(by: $0) }.filter { self[$0] != nil }
  }
}
