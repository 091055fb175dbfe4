import CommitLog

/// The space on one node's small disk.
struct SmallDisk {
  /// One simulated byte stands for so many real ones, which keeps the server's least sizes out of play.
  static let scale = 128 << 10

  /// A third of such a segment must stay free, which is several batches, as on a server.
  private static let unitsPerSegment = 6
  /// The log shares a volume of this size with other data.
  private static let unitsPerVolume = 32

  private let capacity: Int
  /// The size in which the plan counts.
  private let unitBytes: Int
  /// Another process keeps no more for good.
  private let mostForeignBytes: Int
  /// Another process has taken these.
  private var foreignBytes = 0
  /// See `MergeReserve`.
  private var reserveBytes = 0

  init(capacity: Int, unitBytes: Int, mostForeignBytes: Int) {
    self.capacity = capacity
    self.unitBytes = unitBytes
    self.mostForeignBytes = mostForeignBytes
  }

  /// The bytes that records can take, which excludes the reserve.
  func freeBytes(beside logBytes: Int) -> Int { max(0, capacity - foreignBytes - reserveBytes - logBytes) }

  /// The space as the node reports it.
  func space(beside logBytes: Int) -> DiskSpace {
    DiskSpace(
      freeBytes: Self.real(max(0, capacity - foreignBytes - logBytes)),
      totalBytes: Self.real(Self.unitsPerVolume * unitBytes),
      segmentBytes: Self.real(Self.unitsPerSegment * unitBytes), needsMerges: false)
  }

  /// Takes the reserve unless the disk is short.
  mutating func keepReserve(beside logBytes: Int) {
    guard case let space = space(beside: logBytes), space.pressure != .short else { return }
    reserveBytes = Int(space.reserveBytes(largestFileBytes: 0, preallocationBytes: 0)) / Self.scale
  }

  mutating func releaseReserve() { reserveBytes = 0 }

  /// Another process takes all that is free.
  mutating func fill(beside logBytes: Int) { foreignBytes += freeBytes(beside: logBytes) }

  /// That process gives back what it may not keep for good.
  mutating func endFilling() { foreignBytes = min(foreignBytes, mostForeignBytes) }

  private static func real(_ bytes: Int) -> UInt64 { UInt64(bytes * scale) }
}
