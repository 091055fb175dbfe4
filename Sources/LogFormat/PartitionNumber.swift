/// Names a partition of the cluster, whatever its topic. A number is given once and never again; 0 is the partition of topic `log`.
///
/// This is not the partition's index within its topic, which users mean by "partition 3 of orders".
package struct PartitionNumber: RawRepresentable, Comparable, Hashable, Sendable, CustomStringConvertible {
  package let rawValue: UInt32

  package init(rawValue: UInt32) {
    self.rawValue = rawValue
  }

  package init(_ rawValue: UInt32) {
    self.rawValue = rawValue
  }

  package static let log = PartitionNumber(0)

  package var description: String { String(rawValue) }

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
