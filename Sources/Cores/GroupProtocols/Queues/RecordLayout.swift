package import LogFormat
import ReplicatedState

/// Tells which offsets of a part of a partition have records to deliver.
package struct RecordLayout: Sendable {
  package var offsets: Range<Offset>
  /// The consecutive records of each batch, in order. All other offsets are holes.
  package var runs: [Range<Offset>]
  /// The records that name a time for their delivery, in order.
  package var times: [(offset: Offset, time: DeliveryTime)] = []

  package init(offsets: Range<Offset>, runs: [Range<Offset>]) { (self.offsets, self.runs) = (offsets, runs) }

  /// Returns the number of records in the run that has the offset.
  func lengthOfRun(at offset: Offset) -> Int { runs[runs.sortedIndex { $0.upperBound <= offset }].length }

  /// Returns the beginning of `wanted` that lies in one run or in one hole; nil if `wanted` does not begin in this layout.
  package func prefix(of wanted: Range<Offset>) -> (offsets: Range<Offset>, hasRecords: Bool)? {
    let start = wanted.lowerBound
    guard offsets.contains(start), !wanted.isEmpty else { return nil }
    let run = runs[runs.sortedIndex { $0.upperBound <= start }...].first
    let hasRecords = run?.contains(start) == true
    let end = (hasRecords ? run?.upperBound : run?.lowerBound) ?? offsets.upperBound
    return (start..<min(end, wanted.upperBound, offsets.upperBound), hasRecords)
  }
}
