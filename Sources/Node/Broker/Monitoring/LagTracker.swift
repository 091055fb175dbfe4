import CommitLog
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Works out how far consumer groups and queues are behind, from snapshots and from the few records that it asks for. A value without I/O.
struct LagTracker: QueueAges {
  /// Each transaction ends with a marker that takes an offset, and some clients commit the offset in front of it. A group that is
  /// no further than this from the end may have read everything.
  private static let mostTrailingMarkers: UInt64 = 8
  /// After the last append, a group that keeps up has committed within this time, and its partition need not be read.
  private static let quietSeconds = 10.0

  /// A question that only the stored records can answer.
  enum Question: Equatable {
    /// When the first and the last of these were appended; for ``learn(_:of:first:last:)``.
    case times(Range<Offset>, PartitionNumber)
    /// From where on these hold nothing for consumers; for ``learn(hidden:of:)``.
    case hidden(Range<Offset>, PartitionNumber)
  }

  private struct Watched {
    var timeline: AppendTimeline
    /// The next offsets that the groups can read in this partition.
    var positions: Set<Offset> = []
    /// Markers and aborted records that were last found at the end.
    var hidden = Offset(0)..<Offset(0)

    /// The next record that a consumer at `position` gets; nil: there is none yet.
    func nextRecord(from position: Offset) -> Offset? {
      let next = hidden.contains(position) ? hidden.upperBound : position
      return next < timeline.end ? next : nil
    }
  }

  /// Those in which a group has an offset, or a queue a start.
  private var partitions: [PartitionNumber: Watched] = [:]
  private(set) var starts = GroupStarts()

  mutating func observe(_ snapshot: UsageSnapshot, queues: [QueueReport] = []) {
    var committed: [PartitionNumber: Set<Offset>] = [:]
    let groups = snapshot.groups ?? GroupTable()
    starts.observe(
      snapshot.activeGroups, committed: groups, snapshot.answers, topics: snapshot.topics,
      logExtent: snapshot.logExtent,
      at: snapshot.time)
    for (name, group) in groups.groups {
      for (number, lag) in lags(of: name, at: group.offsets, in: snapshot) {
        if let offset = lag.position { committed[number, default: []].insert(offset) }
      }
    }
    for partition in queues.lazy.flatMap(\.partitions) {
      committed[partition.number, default: []].insert(partition.start)
    }
    var before = exchange(&partitions, with: Dictionary(minimumCapacity: committed.count))
    for (number, offsets) in committed {
      guard let extent = snapshot.extent(of: number), let lowest = offsets.min() else { continue }
      var watched = before.removeValue(forKey: number) ?? Watched(timeline: .init(end: extent.end, now: snapshot.time))
      watched.timeline.observe(end: extent.end, now: snapshot.time)
      watched.timeline.forget(before: max(lowest, extent.start))
      watched.positions = lowest >= extent.start ? offsets : Set(offsets.map { max($0, extent.start) })
      partitions[number] = watched
    }
  }

  // MARK: Questions

  /// In the order of their partitions.
  var questions: [Question] {
    var found: [Question] = []
    for (number, watched) in partitions.sorted(by: { $0.key < $1.key }) {
      let (timeline, unread) = (watched.timeline, watched.positions.compactMap(watched.nextRecord))
      guard let lowest = unread.min(), let highest = unread.max() else { continue }
      let isUndated = lowest < timeline.start
      // Also for groups that will get there later: the end is looked at once.
      let from = Offset(timeline.end.rawValue - min(timeline.end.rawValue, Self.mostTrailingMarkers))
      // First, or a new leader would report the age of an old marker until the partition counts as quiet.
      if highest >= from, watched.hidden.upperBound != timeline.end,
        isUndated || timeline.quietSeconds >= Self.quietSeconds
      {
        found.append(.hidden(from..<timeline.end, number))
      }
      if isUndated { found.append(.times(lowest..<timeline.start, number)) }
    }
    return found
  }

  mutating func learn(_ offsets: Range<Offset>, of number: PartitionNumber, first: Timestamp, last: Timestamp) {
    partitions[number]?.timeline.prepend(offsets, first: first, last: last)
  }

  mutating func learn(hidden: Range<Offset>, of number: PartitionNumber) { partitions[number]?.hidden = hidden }

  // MARK: Lag

  private func lags(
    of group: String, at offsets: [PartitionNumber: CommittedOffset], in snapshot: UsageSnapshot
  ) -> [(number: PartitionNumber, lag: PartitionLag)] {
    let starts = starts[group]
    var lags: [(number: PartitionNumber, lag: PartitionLag)] = []
    func add(_ number: PartitionNumber, _ committed: CommittedOffset?) {
      guard let extent = snapshot.extent(of: number) else { return }
      lags.append((number, PartitionLag(in: extent, committed: committed, start: starts[number])))
    }
    for (number, committed) in offsets where committed.position != nil { add(number, committed) }
    for number in starts.keys where offsets[number]?.position == nil { add(number, nil) }
    return lags
  }

  /// Estimates the age of the first record from `position` on. It is zero if no such record was observed, and nil if it is not known.
  private func seconds(ofRecordFrom position: Offset, in number: PartitionNumber, at now: Timestamp) -> Double? {
    guard let watched = partitions[number] else { return nil }
    guard let next = watched.nextRecord(from: position) else { return 0 }
    return watched.timeline.time(of: next).map { max(0, now.seconds(since: $0)) }
  }

  func oldestAge(in partition: QueueReport.Partition, at now: Timestamp) -> Duration? {
    seconds(ofRecordFrom: partition.start, in: partition.number, at: now).map { .seconds($0) }
  }

  /// The oldest unread record of each group in each partition.
  var unreadRecords: [PartitionNumber: Set<Offset>] {
    partitions.compactMapValues { watched in
      let unread = Set(watched.positions.lazy.compactMap(watched.nextRecord))
      return unread.isEmpty ? nil : unread
    }
  }

  /// - Parameters:
  ///   - snapshot: the one that was observed last.
  ///   - outlooks: of ``unreadRecords``; nil: the files cannot be read.
  func groups(in snapshot: UsageSnapshot, outlooks: [PartitionNumber: [Offset: RecordOutlook]]?) -> [UsageReport.Group]
  {
    guard let stored = snapshot.groups?.groups else { return [] }
    return (Array(stored.keys) + snapshot.activities.keys.filter { stored[$0] == nil }).sorted().map { name in
      let byTopic = Dictionary(grouping: lags(of: name, at: stored[name]?.offsets ?? [:], in: snapshot)) {
        snapshot.topics.topic(of: $0.number)?.name ?? .log
      }
      let lags = byTopic.sorted { $0.key < $1.key }.compactMap { topic, parts -> UsageReport.Lag? in
        guard let records = PartitionLag.total(of: parts.map(\.lag)) else { return nil }
        var total = UsageReport.Lag(topic: topic, records: records)
        for (number, lag) in parts {
          guard let position = lag.position.map({ max($0, lag.extent.start) }) else { continue }
          let next = partitions[number]?.nextRecord(from: position)
          let age = seconds(ofRecordFrom: position, in: number, at: snapshot.time)
          // A record that the survey lacks has just been appended.
          let ratio =
            next.map { next in outlooks.flatMap { all in age.map { all[number]?[next]?.ratio(atAge: $0) ?? 0 } } } ?? 0
          total.add(lost: lag.lost, seconds: age, retentionRatio: ratio)
        }
        return total
      }
      return UsageReport.Group(name: name, activity: snapshot.activity(of: name), lags: lags)
    }
  }
}

extension RecordOutlook {
  fileprivate func ratio(atAge seconds: Double) -> Double {
    max(sizeRatio, maximumAge.map { seconds / max($0 / .seconds(1), 0.001) } ?? 0)
  }
}

extension UsageReport.Lag {
  /// Takes in one partition. A maximum is unknown if any of its parts is.
  fileprivate mutating func add(lost: UInt64, seconds: Double?, retentionRatio: Double?) {
    lostRecords += lost
    self.seconds = self.seconds.flatMap { known in seconds.map { max(known, $0) } }
    self.retentionRatio = self.retentionRatio.flatMap { known in retentionRatio.map { max(known, $0) } }
  }
}
