/// Where each partition is to start, by the settings of its topic and those of the cluster. Decided once, by the leader, for clocks differ.
package struct TopicRetention {
  /// All of the log's segments, in order.
  package let segments: [SegmentSummary]
  package let topics: TopicTable
  /// The last entry that `topics` knows of.
  package let index: LogIndex
  package let cluster: RetentionPolicy
  package let now: Timestamp

  package init(
    segments: [SegmentSummary], topics: TopicTable, asOf index: LogIndex, cluster: RetentionPolicy, now: Timestamp
  ) {
    self.segments = segments
    self.topics = topics
    self.index = index
    self.cluster = cluster
    self.now = now
  }

  /// - Parameter tableAtStart: the topics as they were where the segment of that number begins.
  /// - Returns: nil when nothing is to go.
  package func change<Failure: Error>(
    _ tableAtStart: (Int) throws(Failure) -> TopicTable
  ) throws(Failure) -> TopicChange? {
    var tables: [Int: TopicTable] = [:]
    func table(_ segment: Int) throws(Failure) -> TopicTable {
      // The end of the last segment, which is the end of what the topics know of.
      if segment == segments.count { return topics }
      if let known = tables[segment] { return known }
      let table = try tableAtStart(segment)
      tables[segment] = table
      return table
    }
    let first = kept(from: cluster.firstKept(of: segments, now: now))
    let log = first == segments.count ? segments[first - 1].end : segments[first].start
    var starts: [PartitionNumber: Offset] = [:]
    for topic in topics.topicsByName where topic.settings.cleanup != .compact {
      let firstOfTopic = max(first, firstKept(by: topic.settings))
      for number in topic.partitions {
        guard let partition = topics.partition(number) else { continue }
        var kept = firstOfTopic
        if let limit = topic.settings.retentionBytes {
          // The oldest segment from which on the partition has no more than that.
          while kept < segments.count,
            partition.bytes - (try table(kept).partition(number)?.bytes ?? 0) > limit
          { kept += 1 }
          // What is being written stays: a limit below one segment is no reason to have nothing.
          kept = max(firstOfTopic, min(kept, segments.count - 1))
        }
        guard kept > 0, let start = try table(kept).partition(number)?.nextOffset, start > partition.startOffset
        else { continue }
        starts[number] = start
      }
    }
    // Segments in which everything is of before some start go with those that the cluster does not keep.
    var needed = topics.hasLastingRecords ? 0 : first
    while needed < segments.count - 1, segments[needed].end.nextOffset <= log.nextOffset,
      try isNeedless(table(needed + 1), starts)
    { needed += 1 }
    let index = needed == segments.count ? segments[needed - 1].end.nextIndex : segments[needed].start.nextIndex
    let change = TopicChange.moveStarts(log: log.nextOffset, index: index, partitions: starts)
    return topics.verdict(on: change) == .next ? change : nil
  }

  private func firstKept(by settings: TopicSettings) -> Int {
    guard let milliseconds = settings.retentionMilliseconds else { return 0 }
    let age = Duration.milliseconds(Int64(clamping: milliseconds))
    return kept(from: RetentionPolicy(maximumAge: age).firstKept(of: segments, now: now))
  }

  /// The last segment goes only when the topics know all of it: else records that came meanwhile would go, too.
  private func kept(from first: Int) -> Int {
    guard first == segments.count, let last = segments.last, last.end.nextIndex > index.advanced(by: 1) else {
      return first
    }
    return first - 1
  }

  /// Whether all records of before are of before their partition's start.
  private func isNeedless(_ table: TopicTable, _ starts: [PartitionNumber: Offset]) -> Bool {
    table.partitions.allSatisfy { partition in
      // nil: its topic was deleted.
      guard let now = topics.partition(partition.number) else { return true }
      return partition.nextOffset <= max(now.startOffset, starts[partition.number] ?? now.startOffset)
    }
  }
}
