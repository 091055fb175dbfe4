/// Names a partition of the cluster, whatever its topic. A number is given once and never again; 0 is the partition of topic `log`.
///
/// This is not the partition's index within its topic, which users mean by "partition 3 of orders".
@usableFromInline
package struct PartitionNumber: RawRepresentable, Comparable, Hashable, Sendable, CustomStringConvertible {
  @usableFromInline package let rawValue: UInt32

  @inlinable package init(rawValue: UInt32) {
    self.rawValue = rawValue
  }

  @inlinable package init(_ rawValue: UInt32) {
    self.rawValue = rawValue
  }

  @inlinable package static var log: PartitionNumber { PartitionNumber(0) }

  @usableFromInline package var description: String { String(rawValue) }

  @inlinable package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
