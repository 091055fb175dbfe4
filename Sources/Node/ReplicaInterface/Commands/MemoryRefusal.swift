import ReplicatedState

/// A change is refused because the smallest voter could not hold its result.
struct MemoryRefusal: TableRefusal {
  let description: String
  var kind: TableRefusalKind { .full }
}

extension StateBudget {
  /// - Parameter wanted: the table's size after a change. It is evaluated only if memory limits the table.
  func checkGrowth(of table: BoundedTable, to wanted: @autoclosure () -> Int) throws(Command.Failure) {
    guard let limit = memoryLimit(of: table), case let wanted = wanted(), wanted > max(limit, sizes.used(of: table))
    else { return }
    let size = table == .partitions ? "the cluster would have" : "the table of \(table.rawValue) would have"
    throw .table(MemoryRefusal(description: "\(size) \(wanted) \(table.unit), but memory allows \(limit): \(remedy)"))
  }
}
