package import LogFormat

extension QueueProgress {
  /// Returns the steps that drop the records before `end`, but for those that are locked or wait for their dead letters.
  package func purging(before end: Offset) -> [QueueStep] {
    var steps: [QueueStep] = []
    var next = start
    func drop(before bound: Offset) {
      if next < bound { steps.append(QueueStep(next..<bound, .finished(.dropped))) }
    }
    for range in unfinished where range.state.holder != nil || range.state.retirement != nil {
      drop(before: min(end, range.offsets.lowerBound))
      next = range.offsets.upperBound
    }
    drop(before: end)
    return steps
  }

  /// The steps that end all locks. Those deliveries do not count.
  var unlocking: [QueueStep] {
    unfinished.filter { $0.state.holder != nil }.map {
      QueueStep($0.offsets, .unfinished(.init(deliveries: $0.state.deliveries - 1)))
    }
  }
}
