/// The partitions of a member, each with the epoch in which the member got it.
struct Grants: Equatable {
  private(set) var partitions = PartitionSet()
  /// The sets are disjoint, and none is empty.
  private(set) var byEpoch: [Int32: PartitionSet] = [:]

  var isEmpty: Bool { partitions.isEmpty }

  /// A partition that is here already keeps its epoch.
  mutating func add(_ added: PartitionSet, epoch: Int32) {
    let new = added.subtracting(partitions)
    guard !new.isEmpty else { return }
    partitions.formUnion(new)
    byEpoch[epoch, default: []].formUnion(new)
  }

  func subtracting(_ removed: PartitionSet) -> Grants {
    Grants(
      partitions: partitions.subtracting(removed),
      byEpoch: byEpoch.mapValues { $0.subtracting(removed) }.filter { !$0.value.isEmpty })
  }

  /// Returns the partitions that the member has had since that epoch or an earlier one.
  func partitions(since epoch: Int32) -> PartitionSet {
    byEpoch.reduce(into: partitions) { if $1.key > epoch { $0.subtract($1.value) } }
  }
}
