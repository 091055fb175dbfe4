package import LogFormat
package import ReplicatedState

extension Log {
  /// The offset of the first batch in the log that was appended at `time` or later, by the clocks of the leaders. The end of
  /// the log when there is none.
  ///
  /// A batch whose time has not come yet counts as appended when what follows it was.
  package func offset(at time: Timestamp, ages: Ages = Ages(at: .now)) throws(LogError) -> Offset {
    try withCatalog { (catalog) throws(LogError) in
      if let offset = try mergedOffset(of: .log, at: time, ages: ages, in: catalog) { return offset }
      return try locate(at: time, limit: ages.now.believable).offset
    }
  }

  /// The same for a partition; nil when nothing of it was appended then or later.
  package func offset(
    of partition: PartitionNumber, at time: Timestamp, ages: Ages = Ages(at: .now)
  ) throws(LogError) -> Offset? {
    try withCatalog { (catalog) throws(LogError) in
      if let offset = try mergedOffset(of: partition, at: time, ages: ages, in: catalog) { return offset }
      return try offsetInSegments(of: partition, at: time, limit: ages.now.believable)
    }
  }

  func offsetInSegments(
    of partition: PartitionNumber, at time: Timestamp, limit: Timestamp
  ) throws(LogError) -> Offset? {
    while true {
      let view = try self.view()
      let index = try locate(at: time, limit: limit).index
      guard index < view.flushed.nextIndex,
        let first = view.segments.lastIndex(where: { $0.base.nextIndex <= index })
      else { return nil }
      let found = try offset(of: partition, from: index, in: view, fromSegment: first)
      if case .found(let offset) = found, try self.view().truncations == view.truncations { return offset }
    }
  }

  private enum PartitionSearch {
    case found(Offset?)
    /// A segment was removed meanwhile.
    case interrupted
  }

  private func offset(
    of partition: PartitionNumber, from index: LogIndex, in view: View, fromSegment first: Int
  ) throws(LogError) -> PartitionSearch {
    for (number, segment) in view.segments.enumerated().dropFirst(first) {
      guard let files = try segment.open() else { return .interrupted }
      if segment !== view.segments.last { cache.used(segment) }
      // Only a segment that begins before the entry knows a place for it.
      var cursor =
        segment.base.nextIndex < index
        ? try files.cursor(before: .index(index), to: segment.readableEnd).cursor
        : files.store.scan(to: segment.readableEnd)
      var usesIndex = true
      while true {
        let step = try cursor.next()
        if case .invalid(let what) = step { throw files.store.damaged(at: cursor.position, what) }
        guard case .batch(let entry, let position) = step else { break }
        guard entry.index >= index else { continue }
        if usesIndex {
          let end = try end(of: partition, inSealedSegment: number, of: view)
          let (found, isComplete) = try files.lookUp(partition, from: position, to: segment.readableEnd, end: end)
          if isComplete {
            if let found { return .found(found) }
            if let damage = knownDamage(of: segment) { throw damage }
            break
          }
          usesIndex = false
          cursor.windowBytes = StoreCursor.scanWindow
        }
        if let part = entry.topicParts.first(where: { $0.partition == partition }) {
          return .found(part.batch.baseOffset)
        }
      }
    }
    return .found(nil)
  }

  /// nil: the segment is not sealed and flushed, or the partition did not exist at its end.
  private func end(
    of partition: PartitionNumber, inSealedSegment number: Int, of view: View
  ) throws(LogError) -> Offset? {
    guard let next = view.segments.dropFirst(number + 1).first, next.base.nextIndex <= view.flushed.nextIndex,
      let files = try next.open()
    else { return nil }
    if next !== view.segments.last { cache.used(next) }
    return try files.store.nextOffset(of: partition)
  }

  /// Where an entry is.
  struct Location {
    var index: LogIndex
    var offset: Offset

    init(_ entry: RecordBatch) { (index, offset) = (entry.index, entry.baseOffset) }
    init(_ end: LogEnd) { (index, offset) = (end.nextIndex, end.nextOffset) }
  }

  /// - Parameter limit: An entry with a later time counts as appended when what follows it was.
  func locate(at time: Timestamp, limit: Timestamp) throws(LogError) -> Location {
    while true {
      let view = try self.view()
      guard view.flushed != view.start else { return Location(view.start) }
      if view.maximumAppendTime <= limit {
        return try read(.time(time), maximumBytes: 0).first.map { Location($0) } ?? Location(view.flushed)
      }
      let found = try search(for: time, limit: limit, in: view)
      if let found, try self.view().truncations == view.truncations { return found }
    }
  }

  /// nil: a segment was removed meanwhile.
  private func search(for time: Timestamp, limit: Timestamp, in view: View) throws(LogError) -> Location? {
    let times = try times(of: view, limit: limit)
    // Where batches begin of which nobody knows the time, up to the next that has one.
    var unknown: Location?
    for (number, segment) in view.segments.enumerated().dropFirst(times.segment(before: time))
    where segment.base.nextIndex < view.flushed.nextIndex {
      if times.isUnknown(segment: number) {
        unknown = unknown ?? Location(segment.base)
        continue
      }
      guard let files = try segment.open() else { return nil }
      if segment !== view.segments.last { cache.used(segment) }
      var cursor = try files.cursor(before: .time(time), to: segment.readableEnd).cursor
      cursor.windowBytes = StoreCursor.scanWindow
      walk: while true {
        switch try cursor.next() {
        case .batch(let batch, _):
          guard batch.index < view.flushed.nextIndex else { break walk }
          if batch.appendTime > limit {
            unknown = unknown ?? Location(batch)
          } else if batch.appendTime >= time {
            return unknown ?? Location(batch)
          } else {
            unknown = nil
          }
        case .end: break walk
        case .invalid(let what): throw files.store.damaged(at: cursor.position, what)
        }
      }
    }
    return unknown ?? Location(view.flushed)
  }

  package var segments: [SegmentSummary] {
    get throws(LogError) { try segments(ages: .faceValue) }
  }

  /// The segments, the oldest first, with what is flushed of the last one. Reads from the disk if a clock has gone back.
  package func segments(ages: Ages) throws(LogError) -> [SegmentSummary] {
    let view = try view()
    return try view.segments.indices.map { (number) throws(LogError) in
      let segment = view.segments[number]
      let next = number + 1 < view.segments.count ? view.segments[number + 1] : nil
      var last = next?.header.maximumAppendTime ?? view.maximumAppendTime
      let end = (next?.base ?? view.accepted).nextIndex
      if end > ages.firstUndatedEntry {
        last = ages.now
      } else if ages.clockWentBack(after: last) {
        let datedNext = end < ages.firstUndatedEntry ? next : nil
        let following = try (next == nil ? view.newestAppendTime : datedNext?.firstAppendTime()) ?? ages.now
        if let next, next !== view.segments.last { cache.used(next) }
        // The maximum only dates the segment that ended when the clock went back.
        let endsWithMaximum =
          next != nil && last > segment.header.maximumAppendTime
          && ages.age(of: last) - ages.age(of: following) <= QuorumTime.tolerance
        if !endsWithMaximum { last = following }
      }
      return SegmentSummary(
        start: segment.base, end: next?.base ?? view.flushed, bytes: segment.readableEnd.rawValue,
        maximumAppendTime: last == .distantPast ? nil : last)
    }
  }

  private func times(of view: View, limit: Timestamp) throws(LogError) -> SegmentTimes {
    var first: [Timestamp?] = []
    for segment in view.segments {
      first.append(try segment.firstAppendTime())
      if segment !== view.segments.last { cache.used(segment) }
    }
    return SegmentTimes(first: first, newest: view.newestAppendTime, limit: limit)
  }
}

/// When the segments of a log were written, told by the first batch of each. For a log whose latest time is of no use, for it has not come
/// yet: some leader's clock was ahead for a while.
///
/// Times that have not come are passed over, and so are those of a clock that was behind. What was appended then is as old as what is
/// around it.
struct SegmentTimes: Equatable {
  /// For each segment, then for the end of the log: the time if it can be believed.
  private var times: [Timestamp?] = []

  /// - Parameters:
  ///   - first: the append time of each segment's first batch; nil for a segment without one.
  ///   - newest: that of the log's last batch.
  ///   - limit: what is later has not come yet.
  init(first: [Timestamp?], newest: Timestamp?, limit: Timestamp) {
    var latest = Timestamp(microseconds: .min)
    for time in first + [newest] {
      guard let time, time <= limit, time >= latest else {
        times.append(nil)
        continue
      }
      latest = time
      times.append(time)
    }
  }

  /// Whether nothing tells when the batches of a segment were appended, so that there is no use in reading it.
  func isUnknown(segment number: Int) -> Bool { times[number] == nil && times[number + 1] == nil }

  /// The last segment that was begun before that time, or the first.
  func segment(before time: Timestamp) -> Int {
    times.dropLast().lastIndex { $0.map { $0 < time } ?? false } ?? 0
  }
}
