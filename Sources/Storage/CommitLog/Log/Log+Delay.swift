package import LogFormat
package import ReplicatedState

extension Log {
  /// Returns the end of a partition's records that were appended before `time` by the calendar, or nil if all were.
  ///
  /// A lookup by time stops at the first entry that looks late, so that a consumer misses nothing. Here one entry from a
  /// clock that was ahead must not hold up all later ones, so an entry is at least as old as those that follow it.
  package func end(
    of partition: PartitionNumber, appendedBefore time: Timestamp, ages: Ages
  ) throws(LogError) -> Offset? {
    let found = partition == .log ? try offset(at: time, ages: ages) : try offset(of: partition, at: time, ages: ages)
    guard let found, ages.clockWasAhead(of: time) else { return found }
    let date = ages.calendarDates
    return try withCatalog { (catalog) throws(LogError) -> Offset? in
      if try !hasSegment(where: { date($0) < time }) {
        let run = catalog.locations(of: partition, from: found).last {
          catalog[$0].stored.run.bytes > 0 && date(catalog[$0].stored.run.times.lowerBound) < time
        }
        let span = catalog.spans(of: partition, from: found).last { date($0.span.times.lowerBound) < time }?.span
        let start = max(
          found, run.map { catalog[$0].stored.run.offsets.lowerBound } ?? found, span?.offsets.lowerBound ?? found)
        if let offset = try mergedOffset(of: partition, from: start, at: time, in: catalog, date: date) {
          return max(found, offset)
        }
      }
      // With this limit, every entry that looks late is dated by those that follow it.
      let offset =
        partition == .log
        ? try locate(at: time, limit: time).offset : try offsetInSegments(of: partition, at: time, limit: time)
      return offset.map { max(found, $0) }
    }
  }

  /// Whether the append time of a segment's first entry meets the condition.
  private func hasSegment(where condition: (Timestamp) -> Bool) throws(LogError) -> Bool {
    let view = try view()
    for segment in view.segments {
      let first = try segment.firstAppendTime()
      if segment !== view.segments.last { cache.used(segment) }
      if first.map(condition) == true { return true }
    }
    return false
  }
}
