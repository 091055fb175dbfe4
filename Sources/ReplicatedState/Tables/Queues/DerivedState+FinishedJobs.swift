package import LogFormat

/// The first record that a partition must keep, in a topic that follows its queues.
package struct KeptJob: Hashable, Sendable {
  /// If a record has two reasons, the earlier case is reported.
  package enum Reason: Hashable, Comparable, Sendable {
    case unfinished(queue: String)
    /// The job's letter can still be redriven.
    case deadLetter(queue: String)
    case unread(group: String)
    /// No queue has finished the record, and this one has passed over the records up to `end`.
    case skipped(queue: String, end: Offset)
    /// The record is a dead letter that no redrive has sent back, though this queue may have passed it.
    case notSentBack(queue: String)
    /// The leader has yet to read the queue's dead letters, or to write its first notes.
    case unreviewed(queue: String)
    /// No user who may trim the topic has set the queue up.
    case mayNotDelete(queue: String)
  }

  package var offset: Offset
  package var reason: Reason

  package init(_ offset: Offset, _ reason: Reason) {
    self.offset = offset
    self.reason = reason
  }
}

extension DerivedState {
  /// Decides how far the topics that follow their queues may be deleted. A topic without a queue is left out.
  ///
  /// Every queue and consumer group can keep a record, but only a queue with the authority can let it go.
  package var firstKeptJobs: [PartitionNumber: KeptJob] {
    var following: [PartitionNumber: Topic.Partitions] = [:]
    for topic in topics.topicsByName + topics.deletedTopics where topic.settings.followsQueues {
      for number in topic.partitions { following[number] = topic.partitions }
    }
    guard !following.isEmpty else { return [:] }
    // A reader has no position in a partition that it has not begun, so one partition stands for its whole topic.
    func followingTopics(of numbers: some Sequence<PartitionNumber>) -> [Topic.Partitions] {
      Set(numbers.compactMap { following[$0]?[0] }).compactMap { following[$0] }
    }
    let letterTopics = letterTopics
    var positions: [PartitionNumber: [QueuePosition]] = [:]
    for (name, group) in queues.groups {
      let followed = followingTopics(of: group.partitions.keys)
      let notes = QueueNotes(followed.isEmpty ? [:] : group.settings)
      for partitions in followed {
        for number in partitions {
          let position = QueuePosition(
            queue: name.text, progress: group.partitions[number] ?? QueueProgress(start: Offset(0)),
            authority: notes.authorities[partitions[0]], note: notes[number],
            isInLetterTopic: letterTopics.contains(partitions[0]))
          positions[number, default: []].append(position)
        }
      }
    }
    var unread: [PartitionNumber: [KeptJob]] = [:]
    for (name, group) in groups.groups {
      for number in followingTopics(of: group.offsets.keys).joined() {
        let offset = Offset(UInt64(clamping: group.offsets[number]?.offset ?? 0))
        unread[number, default: []].append(KeptJob(offset, .unread(group: name)))
      }
    }
    var kept: [PartitionNumber: KeptJob] = [:]
    for (number, positions) in positions {
      let start = topics.partition(number)?.startOffset ?? Offset(0)
      let needs = positions.flatMap(\.needs) + unread[number, default: []]
      let all = needs + positions.endOfFinished(from: start)
      kept[number] = all.map { KeptJob(max(start, $0.offset), $0.reason) }
        .min { ($0.offset, $0.reason) < ($1.offset, $1.reason) }
      // Users are advised to trim up to that end, which must take nothing that somebody needs.
      if case .skipped(let queue, let end)? = kept[number]?.reason {
        kept[number]?.reason = .skipped(queue: queue, end: needs.map(\.offset).reduce(end, min))
      }
    }
    return kept
  }

  /// The first partitions of the topics that may have dead letters. A topic's own setting can be taken away while
  /// a queue can still redrive from it.
  private var letterTopics: Set<PartitionNumber> {
    var names = Set<String>()
    var found = Set<PartitionNumber>()
    for (_, group) in queues.groups where group.isQueue {
      if let name = group.settings[QueueTable.deadLetterTopicSetting] { names.insert(name) }
      found.formUnion(QueueNotes(group.settings).letterTopics)
    }
    for topic in topics.topicsByName + topics.deletedTopics
    where topic.settings.takesDeadLetters || names.contains(topic.name.rawValue) {
      found.insert(topic.partitions[0])
    }
    return found
  }

  /// The offsets whose records a merge may remove as finished jobs, wherever they lie. The ranges of a partition ascend,
  /// do not touch, and end after its start. They may cover markers and records that are gone already.
  package var removableJobs: [PartitionNumber: [Range<Offset>]] { [:] }

  /// The offsets of ``firstKeptJobs``.
  package var finishedOffsets: [PartitionNumber: Offset] { firstKeptJobs.mapValues(\.offset) }

  /// Whether a plan of retention would remove jobs that it must keep, because a queue was created, reset or redriven since.
  package func losesJobs(by entries: [RecordBatch]) -> Bool {
    for case .moveStarts(_, _, let starts)? in entries.map(\.topicChange) {
      let following = starts.filter { topics.topic(of: $0.key)?.settings.followsQueues == true }
      let finished = following.isEmpty ? [:] : finishedOffsets
      if following.contains(where: { $0.value > finished[$0.key] ?? Offset(0) }) { return true }
    }
    return false
  }
}

/// One queue in one partition.
private struct QueuePosition {
  var queue: String
  var progress: QueueProgress
  var authority: QueueNotes.Authority?
  var note: QueueNotes.Partition
  var isInLetterTopic: Bool

  /// The records that the queue may still deliver.
  var needs: [KeptJob] {
    let unfinished = KeptJob(progress.start, .unfinished(queue: queue))
    let review = note.review
    guard review.hasLetter || review.letterCount != progress.totals.deadLetters else { return [unfinished] }
    return [
      unfinished, KeptJob(review.floor, review.hasLetter ? .deadLetter(queue: queue) : .unreviewed(queue: queue)),
    ]
  }

  /// Returns the first record from `offset` on that may not be deleted on this queue's word.
  func endOfFinished(from offset: Offset) -> KeptJob {
    if isInLetterTopic, authority != .sentLetters { return KeptJob(offset, .notSentBack(queue: queue)) }
    switch authority {
    case nil: return KeptJob(offset, .unreviewed(queue: queue))
    case .nothing: return KeptJob(offset, .mayNotDelete(queue: queue))
    case .sentLetters: return KeptJob(max(offset, note.sentEnd), .notSentBack(queue: queue))
    case .finishedJobs:
      guard offset < note.skipped.upperBound else {
        return KeptJob(max(offset, progress.start), .unfinished(queue: queue))
      }
      return KeptJob(max(offset, note.skipped.lowerBound), .skipped(queue: queue, end: note.skipped.upperBound))
    }
  }
}

extension [QueuePosition] {
  /// Returns the first record that no queue lets go, with each queue's reason. One may finish what another has skipped.
  fileprivate func endOfFinished(from start: Offset) -> [KeptJob] {
    var offset = start
    while let end = map({ $0.endOfFinished(from: offset).offset }).max(), end > offset { offset = end }
    return map { $0.endOfFinished(from: offset) }
  }
}
