import LogFormat

/// The offset of the newest record for each key.
///
/// A `Dictionary` would hash each digest again, and read three places in memory for it. This table reads one.
struct KeyTable {
  /// Stands for a key in 128 bits. Each process hashes with a secret of its own, so nobody can choose keys that collide, and a
  /// collision by chance would not be repeated by a quorum.
  struct Digest: Equatable {
    fileprivate var high: UInt = 0
    fileprivate var low: UInt = 0
  }

  private struct Slot {
    /// No record has this offset.
    static var unused: Offset { Offset(.max) }

    var digest = Digest()
    var offset = Self.unused
  }

  /// The table doubles when only one slot in this many is free. It starts with as many, so 1.5 million keys take 42 MiB.
  private static let freeShare = 7

  private var slots = [Slot](repeating: Slot(), count: freeShare)
  private(set) var count = 0

  subscript(digest: Digest) -> Offset? {
    let offset = slots[index(of: digest)].offset
    return offset == Slot.unused ? nil : offset
  }

  /// Keeps the later of this offset and the one that the key has, and returns the one that it had.
  mutating func raise(_ digest: Digest, to offset: Offset) -> Offset? {
    var index = index(of: digest)
    let known = slots[index].offset
    guard known == Slot.unused else {
      slots[index].offset = max(known, offset)
      return known
    }
    if slots.count - count <= slots.count / Self.freeShare {
      grow()
      index = self.index(of: digest)
    }
    slots[index] = Slot(digest: digest, offset: offset)
    count += 1
    return nil
  }

  /// Returns the slot that has the digest, or else the free one where it belongs.
  private func index(of digest: Digest) -> Int {
    // Scaling keeps the slots in the order of their digests, so growing goes through memory from front to back.
    var index = Int(digest.high.multipliedFullWidth(by: UInt(slots.count)).high)
    while slots[index].offset != Slot.unused, slots[index].digest != digest {
      index = index + 1 == slots.count ? 0 : index + 1
    }
    return index
  }

  private mutating func grow() {
    let old = slots
    slots = Array(repeating: Slot(), count: 2 * old.count)
    for slot in old where slot.offset != Slot.unused { slots[index(of: slot.digest)] = slot }
  }
}

extension KeyTable.Digest {
  init(_ key: Slice<UnsafeRawBufferPointer>) {
    var hasher = Hasher()
    hasher.combine(key.count)
    hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: key))
    var second = hasher
    second.combine(true)
    high = UInt(bitPattern: hasher.finalize())
    low = UInt(bitPattern: second.finalize())
  }
}
