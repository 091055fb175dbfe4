package import LogFormat
import ReplicatedState

extension Log {
  /// How a log is cut into files.
  package struct Configuration: Hashable, Sendable {
    /// A segment is closed before its store grows past this. 64 MiB: a second or two of a saturated disk, so that rolling is
    /// rare, yet a crash has little to scan and retention frees space in small steps.
    package var maximumStoreBytes: Int
    /// A segment is closed when its index is full. 1 MiB holds 43,688 entries: more than a store of the default size can
    /// need at one entry in 4 KiB, and no multiple of the size of an entry, which must not matter.
    package var maximumIndexBytes: Int
    /// Blocks are reserved ahead in steps of this, so that most syncs carry no change of length, and an idle log is small.
    package var preallocationBytes: Int
    /// A small write may take this many zeros along, so that those after it overwrite blocks instead of writing to them for
    /// the first time, which makes a sync dear; 0 for never. 512 KiB: eight syncs of 64 KiB, or some sixty of 64 unary
    /// calls each, and a fraction of a millisecond for the one that pays.
    package var zeroedAheadBytes: Int
    /// Kept free for the log's own entries on a disk that is full of records; 0 for none. As much as a segment, and 1 MiB at most:
    /// one without records, with the largest table of producers, and some thousand entries.
    package var reserveBytes: Int
    /// The newest batches are kept in memory up to this, for those who read at the end: followers and most consumers. 16 MiB
    /// is a tenth of a second at the speed of a fast disk; who is further behind reads from the page cache.
    package var tailCacheBytes: Int
    /// Larger tables of producers, groups and transactions are left out of checkpoints, from cluster version 3 on. Whoever writes
    /// such a log must call ``Log/saveState(forStartBefore:)``, or it keeps its oldest segments. 1 MiB is synced in milliseconds.
    package var maximumInlineTableBytes = 1 << 20
    /// Direct writes cover whole blocks of this size. 4 KiB suits disks with either size of sector; simulations have smaller ones.
    package var blockBytes = 4096
    /// A read in another place costs a disk as much as reading on for so many bytes. Network volumes allow one
    /// operation for every 40 to 120 kB. Simulations use less, to fit their small segments.
    package var seekBytes = 64 << 10
    /// The level at which merges compress; nil: each codec's usual one. Tests set it to stand for another version of a codec.
    package var compressionLevel: Int32?
    /// The limits of the cache for records that are read from object storage.
    package var remoteCache = ChunkCache.Limits()
    /// The offset of the first record of a new log. A log that exists keeps its own.
    package var initialOffset: Offset
    /// The incarnation of a new log, for simulations that replay; nil: a random one.
    package var initialIncarnation: LogIncarnation?

    package init(
      maximumStoreBytes: Int = 64 << 20, maximumIndexBytes: Int = 1 << 20, preallocationBytes: Int = 8 << 20,
      zeroedAheadBytes: Int = 512 << 10, reserveBytes: Int? = nil, tailCacheBytes: Int = 16 << 20,
      initialOffset: Offset = Offset(0)
    ) {
      self.maximumStoreBytes = maximumStoreBytes
      self.maximumIndexBytes = maximumIndexBytes
      self.preallocationBytes = preallocationBytes
      self.zeroedAheadBytes = zeroedAheadBytes
      self.reserveBytes = reserveBytes ?? min(1 << 20, max(0, maximumStoreBytes))
      self.tailCacheBytes = tailCacheBytes
      self.initialOffset = initialOffset
    }

    /// Bytes of a store that are not batches: its header and one sync mark.
    static let overheadBytes = StoreHeader.bytes + SyncMark.bytes

    /// The largest batch of a kind that is appended. What another node's log has committed must fit here too, however small the
    /// segments: a batch that is larger than a store gets a segment of its own. A configuration is part of every checkpoint and has
    /// a limit of its own.
    func maximumBatchBytes(of kind: BatchKind) -> Int {
      guard kind == .configuration else { return BatchLayout.headerBytes + BatchLayout.maximumBodyBytes }
      return BatchLayout.payload + DerivedState.maximumConfigurationBytes
    }

    /// A store for a single record at least.
    package static let minimumStoreBytes = 1024
    /// Positions in an index have 32 bits, and a checkpoint comes on top.
    package static let largestStoreBytes = Int(UInt32.max) - DerivedState.maximumLogBytes
    package static let minimumIndexBytes = Index.bytes(entries: 1)
    package static let largestIndexBytes = Int(Int32.max)

    /// 16 MiB: more would hold up the call that pays.
    package static let largestZeroedAheadBytes = 16 << 20

    /// 64 MiB: more than any entry but records needs.
    package static let largestReserveBytes = 64 << 20

    /// 64 GiB, to catch a wrong unit.
    package static let largestTailCacheBytes = 64 << 30

    /// The largest batch, in bytes, that fits a store of this size: what a leader should propose.
    package var maximumBatchBytes: Int {
      min(maximumStoreBytes - Self.overheadBytes, BatchLayout.headerBytes + BatchLayout.maximumBodyBytes)
    }

    package func validate() throws(LogError) {
      let limits = [
        ("maximumStoreBytes", maximumStoreBytes, Self.minimumStoreBytes...Self.largestStoreBytes),
        ("maximumIndexBytes", maximumIndexBytes, Self.minimumIndexBytes...Self.largestIndexBytes),
        ("preallocationBytes", preallocationBytes, 1...Self.largestStoreBytes),
        ("zeroedAheadBytes", zeroedAheadBytes, 0...Self.largestZeroedAheadBytes),
        ("reserveBytes", reserveBytes, 0...Self.largestReserveBytes),
        ("tailCacheBytes", tailCacheBytes, 0...Self.largestTailCacheBytes),
      ]
      for (name, value, range) in limits where !range.contains(value) {
        throw .invalidConfiguration(
          "\(name) is \(value); it must be from \(range.lowerBound) to \(range.upperBound) bytes")
      }
    }
  }
}
