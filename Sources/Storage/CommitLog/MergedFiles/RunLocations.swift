import LogFormat

/// Finds the runs of a partition in the directories of several files. It takes 8 bytes for each run.
struct RunLocations: Sendable {
  struct Location {
    /// The index of the directory.
    var file: Int { Int(fileIndex) }
    var row: Int { Int(rowIndex) }

    fileprivate var fileIndex: UInt32 = 0
    fileprivate var rowIndex: UInt32 = 0
  }

  private var all: [Location]
  private var ranges: [PartitionNumber: Range<Int>]

  init(_ directories: [RunDirectory]) {
    // The runs are counted first, because growing arrays would take up to twice the memory.
    var counts: [PartitionNumber: Int] = [:]
    for directory in directories {
      for row in directory.indices { counts[directory.partition(at: row), default: 0] += 1 }
    }
    var total = 0
    ranges = counts.mapValues { count in
      defer { total += count }
      return total..<total + count
    }
    all = Array(repeating: Location(), count: total)
    var next = ranges.mapValues(\.lowerBound)
    for (file, directory) in directories.enumerated() {
      for row in directory.indices {
        let partition = directory.partition(at: row)
        let index = next[partition, default: 0]
        all[index] = Location(fileIndex: UInt32(file), rowIndex: UInt32(row))
        next[partition] = index + 1
      }
    }
    for range in ranges.values where range.count > 1 {
      let starts = all[range].map { (location: $0, start: directories[$0.file].offsets(at: $0.row).lowerBound) }
      for (index, sorted) in zip(range, starts.sorted { $0.start < $1.start }) { all[index] = sorted.location }
    }
  }

  var partitions: some Sequence<PartitionNumber> { ranges.keys }

  /// In the order of their offsets.
  subscript(partition: PartitionNumber) -> ArraySlice<Location> { all[ranges[partition] ?? 0..<0] }
}
