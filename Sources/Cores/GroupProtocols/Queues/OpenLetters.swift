package import LogFormat
package import ReplicatedState

/// Finds the jobs of a queue whose dead letters can still be redriven.
///
/// Letters are not in the order of their jobs, so all have to be read. They are read again when one of them is closed.
package struct OpenLetters: Sendable {
  /// The letters that can be redriven, by partition of the dead-letter topics.
  private var sources: [PartitionNumber: OffsetSet] = [:]
  private var readEnds: [PartitionNumber: Offset] = [:]
  private var jobs: [PartitionNumber: OffsetSet] = [:]

  package init() {}

  /// - Parameter partitions: those whose jobs are wanted.
  package mutating func update(sources new: [PartitionNumber: OffsetSet], partitions: [PartitionNumber]) {
    let resultsHold = readEnds.allSatisfy { number, end in
      new[number]?.clamped(to: Offset(0)..<end) == sources[number]?.clamped(to: Offset(0)..<end)
    }
    if !resultsHold || Set(partitions) != Set(jobs.keys) {
      readEnds = [:]
      jobs = Dictionary(uniqueKeysWithValues: partitions.map { ($0, OffsetSet()) })
    }
    sources = new
  }

  /// The place to read next. It is nil once the results are complete.
  package var nextRead: (source: PartitionNumber, offsets: Range<Offset>)? {
    sources.compactMap { number, open in
      guard let first = open.first(from: readEnds[number] ?? Offset(0)), let last = open.ranges.last else { return nil }
      return (number, first.lowerBound..<last.upperBound)
    }.min { $0.source < $1.source }
  }

  package mutating func add(letter: Offset, in source: PartitionNumber, job: Offset, in number: PartitionNumber) {
    // A client can write a letter with any offset.
    guard sources[source]?.contains(letter) == true, job.rawValue < Int64.max else { return }
    jobs[number]?.insert(Range(only: job))
  }

  package mutating func finishRead(of source: PartitionNumber, before end: Offset) {
    readEnds[source] = end
    // The table could not take more gaps either.
    guard jobs.values.reduce(0, { $0 + $1.gapCount }) > QueueTable.maximumKeptGaps else { return }
    for (number, found) in jobs { jobs[number]?.fillGaps(leaving: found.gapCount / 2) }
  }

  package func jobs(in number: PartitionNumber) -> OffsetSet { jobs[number] ?? OffsetSet() }
}
