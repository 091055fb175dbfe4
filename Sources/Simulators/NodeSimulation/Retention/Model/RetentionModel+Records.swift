/// The promises of docs/reference/retention.md about records.
extension RetentionModel {
  /// A record takes no more than this on a disk beside its value, with its key, its headers and those of its batch.
  static let overheadBytes = 500

  mutating func createTopic(_ name: String, partitions: Int, settings: [String: String]) {
    contents.topics.append(
      ModelTopic(
        name: name, rules: TopicRules(settings), changedAt: time.now,
        partitions: Array(repeating: [], count: partitions), wasCompacted: TopicRules(settings).compacts))
  }

  mutating func configure(topic: Int, _ edits: [String: String?]) {
    let old = contents.topics[topic].rules
    contents.topics[topic].rules = TopicRules(old.written.applying(edits), after: old)
    contents.topics[topic].changedAt = time.now
    guard contents.topics[topic].rules.compacts, !old.compacts else { return }
    contents.topics[topic].wasCompacted = true
    contents.topics[topic].becameCompactedAt = time.now
  }

  @discardableResult
  mutating func append(_ content: RecordContent, to topic: Int, partition: Int) -> RecordPlace {
    let place = RecordPlace(
      topic: topic, partition: partition, offset: contents.topics[topic].partitions[partition].count)
    contents.topics[topic].partitions[partition].append(
      ModelRecord(content: content, earliest: observedAt, latest: time.now))
    for (name, queue) in contents.queues where queue.topics[topic] != nil {
      contents.queues[name]?.jobs[place] = ModelJob()
    }
    return place
  }

  mutating func trim(before end: RecordPlace) {
    for place in places(in: end.topic) where place.partition == end.partition && place < end {
      self[place].goneAt = time.now
      tally["gone: trimming", default: 0] += 1
    }
  }

  func fate(of place: RecordPlace) -> Fate { Fate(grounds: self[place].grounds, overdueBy: overdueRule(for: place)) }

  // MARK: What may go

  mutating func reviewRecords() {
    let all = topics(.live) + topics(.deleted)
    // A job may go once its dead letter may, so the topics of jobs get a second pass.
    for topic in all + all.filter({ contents.topics[$0].rules.followsQueues }) {
      for place in places(in: topic) where self[place].grounds == nil || self[place].grounds?.exception != nil {
        if let grounds = Grounds.find({ rule(removing: place, granting: $0) }) { self[place].grounds = grounds }
      }
    }
    for place in all.filter({ contents.topics[$0].rules.followsQueues }).flatMap(places) {
      self[place].removableSince = isSurelyFinished(place) ? self[place].removableSince ?? time.now : nil
    }
  }

  /// The cluster has carried out what it had decided, so earlier settings no longer excuse a deletion.
  mutating func noteSettled() {
    guard !areDisksShort, !isStoreFailing else { return }
    for place in topics(.live).flatMap(places) { self[place].grounds = nil }
    reviewRecords()
  }

  private func rule(removing place: RecordPlace, granting exception: RetentionException?) -> String? {
    guard !isHeld(granting: exception) else { return nil }
    let topic = contents.topics[place.topic].rules
    let record = self[place]
    func isOlder(than age: Duration) -> Bool { time.mayHavePassed(age, since: record.earliest, granting: exception) }
    if topic.compacts, record.content.key != nil, isOlder(than: topic.minimumLag) {
      if records(after: place).contains(where: { $0.content.key == record.content.key }) { return "compaction" }
      if record.content.value == nil, isOlder(than: topic.tombstoneAge) { return "the tombstone age" }
    }
    if topic.followsQueues { return mayBeFinished(place) && isOlder(than: topic.age ?? .zero) ? "finished jobs" : nil }
    guard topic.deletes else { return nil }
    if let age = topic.age ?? rules.age, isOlder(than: age) { return "retention by age" }
    if let limit = topic.bytes,
      mostBytes(of: places(in: place.topic).filter { $0.partition == place.partition && $0 > place }) >= limit
    {
      return "retention by size"
    }
    guard topic.sharesClusterBytes, let limit = rules.bytes else { return nil }
    let later = placesUnderClusterLimit(from: place, granting: exception)
    return mostBytes(of: later) >= limit ? "the cluster's size" : nil
  }

  /// The order within a partition is always known, so a record counts only if all later ones of its partition do.
  private func placesUnderClusterLimit(
    from first: RecordPlace, granting exception: RetentionException?
  ) -> [RecordPlace] {
    let start = self[first].earliest
    var later: [RecordPlace] = []
    var older: RecordPlace?
    for place in placesUnderClusterLimit.reversed() where older?.sharesPartition(with: place) != true {
      let appended = self[place].latest
      let isExcused =
        exception == .timestampShownAgain && !place.sharesPartition(with: first)
        && time.hasShownAgain(appended, since: start)
      if appended.trueTime >= start.trueTime || isExcused { later.append(place) } else { older = place }
    }
    return later
  }

  private var placesUnderClusterLimit: [RecordPlace] {
    (topics(.live) + topics(.deleted)).filter { contents.topics[$0].rules.sharesClusterBytes }.flatMap(places)
  }

  private func records(after place: RecordPlace) -> ArraySlice<ModelRecord> {
    contents.topics[place.topic].partitions[place.partition][(place.offset + 1)...]
  }

  // MARK: What must be gone

  var overdueRecord: RetentionFinding? {
    for place in topics(.live).flatMap(places) {
      if case .mustBeGone(let rule) = fate(of: place) {
        return RetentionFinding("a record goes by \(rule)", describe(place))
      }
    }
    return nil
  }

  /// The times from now at which records reach their retention, in order. They are rounded up to whole hours, which
  /// keeps them few and is within the slack.
  var timesUntilExpiry: [Duration] {
    let times = topics(.live).flatMap(places).compactMap { place in
      (contents.topics[place.topic].rules.age ?? rules.age).map { time.rest(of: $0, since: self[place].latest) }
    }
    return Set(times.filter { $0 > .zero }.map { Duration.hours(Int(($0 / .hours(1)).rounded(.up))) }).sorted()
  }

  private func overdueRule(for place: RecordPlace) -> String? {
    let record = self[place]
    guard record.grounds != nil else { return nil }
    let topic = contents.topics[place.topic]
    // A record shares its file with younger ones, and so may stay about twice as long. The first entries after a
    // stop can be much younger.
    func hasOutlived(_ age: Duration, _ record: ModelRecord) -> Bool {
      isOverdue(age * 2, since: record.latest, topic.changedAt) && isOverdue(age, since: time.startedAt)
    }
    // A finished job that was cut out before the topic became a compacted one replaces nothing.
    func wasCutOut(_ later: ModelRecord) -> Bool {
      guard !later.isPresent, let removable = later.removableSince, let change = topic.becameCompactedAt else {
        return false
      }
      return removable.trueTime < change.trueTime
    }
    if topic.rules.compacts, let key = record.content.key,
      let newer = records(after: place).first(where: { $0.content.key == key && !wasCutOut($0) }),
      hasOutlived(topic.rules.minimumLag + topic.rules.maximumLag, newer)
    {
      return "compaction"
    }
    // In a compacted topic, an older value of the key would come back.
    if !topic.rules.compacts, topic.rules.followsQueues, !record.isStoredJob, let since = record.removableSince,
      isOverdue(rules.erasureMargin, since: since),
      hasOutlived((topic.rules.age ?? .zero) + rules.erasureMargin / 2, record)
    {
      return "finished jobs, whatever lies before them"
    }
    // The other rules remove records only from the front.
    guard topic.rules.deletes, topic.partitions[place.partition].firstIndex(where: \.isPresent) == place.offset else {
      return nil
    }
    if topic.rules.followsQueues {
      guard isSurelyFinished(place), !record.followsCompactedJob else { return nil }
      return hasOutlived(topic.rules.age ?? .zero, record) ? "finished jobs" : nil
    }
    if let age = topic.rules.age ?? rules.age, hasOutlived(age, record) { return "retention by age" }
    if topic.rules.sharesClusterBytes, let limit = rules.bytes, hasOutlived(.zero, record), time.now.clockChanges == 0 {
      // The records of one merge count from the first of them.
      let later = placesUnderClusterLimit.map { self[$0] }.filter { $0.earliest.trueTime > record.latest.trueTime }
      let bytes = later.reduce(0) { $0 + $1.leastBytes }
      return bytes > limit + limit / 4 + 4 * rules.segmentBytes ? "the cluster's size" : nil
    }
    guard let limit = topic.rules.bytes, hasOutlived(.zero, record) else { return nil }
    let later = records(after: place).reduce(0) { $0 + ($1.isPresent ? $1.leastBytes : 0) }
    return later > limit + limit / 4 + rules.segmentBytes ? "retention by size" : nil
  }

  // MARK: What consumers see

  /// Compares the records of a partition, by offset, with what it must have.
  ///
  /// - Parameter lacksMerge: The leader is new, and has yet to finish a compaction that the former one had finished.
  mutating func observe(
    _ seen: [Int: RecordContent], in topic: Int, partition: Int, lacksMerge: Bool = false
  ) throws(RetentionFinding) {
    for (offset, record) in contents.topics[topic].partitions[partition].enumerated() {
      let place = RecordPlace(topic: topic, partition: partition, offset: offset)
      if let content = seen[offset] {
        let mayBeCompacted =
          record.content.value == nil || records(after: place).contains { $0.content.key == record.content.key }
        var isReplaced: Bool { seen.contains { $0.key > offset && $0.value.key == record.content.key } }
        if !record.isPresent, mayHaveOtherFiles, record.content.value == nil || isReplaced {
          self[place].goneAt = nil
          count(.restoreWithOtherCodec)
        }
        guard self[place].isPresent || lacksMerge && mayBeCompacted else {
          throw RetentionFinding("a deleted record stays deleted", describe(place))
        }
        guard content == record.content else { throw RetentionFinding("a record never changes", describe(place)) }
      } else if record.isPresent {
        let isJob = contents.topics[topic].rules.followsQueues
        let kind = !isJob ? "a record" : record.content.origin == nil ? "an unfinished job" : "a dead letter"
        try noteLoss(of: kind, Fate(grounds: record.grounds, overdueBy: nil)) { $0.describe(place) }
        self[place].goneAt = time.now
      }
    }
  }

  func describe(_ place: RecordPlace) -> String {
    let settings = contents.topics[place.topic].rules.written.map { "\($0)=\($1)" }.sorted().joined(separator: " ")
    let jobs = contents.queues.compactMap { name, queue in queue.jobs[place].map { ", \($0.state) in \(name)" } }
    return
      "\(name(of: place)) is \(time.age(of: self[place].latest)) old\(jobs.sorted().joined()); its topic has [\(settings)], "
      + "and the cluster keeps \(rules.age?.text ?? "any age")\(isHeld(granting: nil) ? " and is on hold" : "")"
  }
}
