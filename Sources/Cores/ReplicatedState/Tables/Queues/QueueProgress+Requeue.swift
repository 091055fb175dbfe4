package import LogFormat

extension QueueProgress {
  package func isFinished(_ offset: Offset) -> Bool {
    offset < next && unfinished.first(from: offset)?.offsets.lowerBound != offset
  }
}
