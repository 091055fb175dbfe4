package import LogFormat

extension QueueProgress {
  package func isFinished(_ offset: Offset) -> Bool {
    offset < next && unfinished.first(from: offset)?.offsets.lowerBound != offset
  }

  /// Returns a new start, and the steps from there, which make finished records unfinished and leave all others as they are.
  ///
  /// Cluster versions 4 and 5 cannot bring a record back. So the steps restate all unfinished ranges, with the rest of their backoffs.
  ///
  /// - Parameter offsets: distinct offsets that are finished.
  package func requeuing(_ offsets: [Offset], at time: Timestamp) -> (start: Offset, steps: [QueueStep]) {
    var ranges = unfinished
    for offset in offsets { ranges.insert(UnfinishedRange(Range(only: offset))) }
    let start = ranges.first?.offsets.lowerBound ?? next
    var steps: [QueueStep] = []
    var end = start
    for range in ranges {
      if end < range.offsets.lowerBound { steps.append(QueueStep(end..<range.offsets.lowerBound, .finished(.skipped))) }
      var state = range.state
      // Rounding up keeps a retry from coming early. A lock begins anew, because its duration tells its key.
      if state.holder == nil {
        state.backoffMilliseconds = UInt32((state.backoffMicroseconds(leftAt: time) + 999) / 1000)
      }
      steps.append(QueueStep(range.offsets, .unfinished(state)))
      end = range.offsets.upperBound
    }
    if end < next { steps.append(QueueStep(end..<next, .finished(.skipped))) }
    return (start, steps)
  }
}
