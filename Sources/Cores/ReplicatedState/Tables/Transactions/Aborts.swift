package import LogFormat

/// The aborted transactions of one partition, as far as they are remembered.
package struct Aborts: Hashable, Sendable {
  /// Aborts whose markers lie before this offset are forgotten.
  var horizon: Offset
  /// From the first record through the marker, in order, by producer.
  package var ranges: [Int64: [Range<Offset>]]

  package init(horizon: Offset = Offset(0), ranges: [Int64: [Range<Offset>]] = [:]) {
    self.horizon = horizon
    self.ranges = ranges
  }

  var count: Int { ranges.values.reduce(0) { $0 + $1.count } }

  var forgotten: Aborts { Aborts(horizon: ranges.values.compactMap(\.last?.upperBound).max() ?? horizon) }

  /// Whether every abort is remembered whose marker lies at this offset or later.
  package func isComplete(from offset: Offset) -> Bool { horizon <= offset }

  /// Whether nothing at this offset or later was aborted.
  package func isEmpty(from offset: Offset) -> Bool { ranges.isEmpty && isComplete(from: offset) }

  package func contains(_ offset: Offset, of producer: Int64) -> Bool {
    guard let ranges = ranges[producer] else { return false }
    let index = ranges.sortedIndex { $0.upperBound <= offset }
    return index < ranges.count && ranges[index].contains(offset)
  }
}

/// Finds out which of some batches were aborted. A value: where ``Aborts`` has forgotten, it asks its caller to read on until the markers.
package struct AbortSearch: Sendable {
  package private(set) var batches: [(batch: TopicBatch, isAborted: Bool)] = []
  /// Indexes in `batches`, by the producer whose next marker decides.
  private var undecided: [Int64: [Int]] = [:]
  private var end = Offset(0)
  private let horizon: Offset

  /// - Parameter read: consecutive batches from before the partition's stable end.
  package init(_ read: ArraySlice<TopicBatch>, _ aborts: Aborts) {
    horizon = aborts.horizon
    batches.reserveCapacity(read.count)
    for batch in read {
      var isAborted = false
      if batch.isTransactional, let producer = batch.producer?.id {
        isAborted = aborts.contains(batch.baseOffset, of: producer)
        if !isAborted, batch.baseOffset < horizon { undecided[producer, default: []].append(batches.count) }
      }
      batches.append((batch, isAborted))
      pass(batch)
    }
  }

  /// Where to read on; nil when ``batches`` is the answer.
  package var next: Offset? { undecided.isEmpty || end >= horizon ? nil : end }

  /// Takes the batch at ``next``.
  package mutating func pass(_ batch: TopicBatch) {
    end = batch.nextOffset
    guard !undecided.isEmpty, let marker = batch.marker else { return }
    for index in undecided.removeValue(forKey: marker.producer.id) ?? [] { batches[index].isAborted = !marker.commits }
  }
}
