package import LogFormat

/// A record that a partition must keep, in a topic that follows its queues.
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
  /// The rule for each partition of the topics that follow their queues. A topic without a queue is left out.
  package var jobRetentions: [PartitionNumber: JobRetention] {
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
    var retentions: [PartitionNumber: JobRetention] = [:]
    for (name, group) in queues.groups {
      let followed = followingTopics(of: group.partitions.keys)
      let notes = QueueNotes(followed.isEmpty ? [:] : group.settings)
      for partitions in followed {
        for number in partitions {
          retentions[number, default: JobRetention(start: topics.partition(number)?.startOffset ?? Offset(0))].add(
            queue: name.text, group.partitions[number] ?? QueueProgress(start: Offset(0)), note: notes[number],
            authority: notes.authorities[partitions[0]], isInLetterTopic: letterTopics.contains(partitions[0]))
        }
      }
    }
    for (name, group) in groups.groups {
      for number in followingTopics(of: group.offsets.keys).joined() {
        retentions[number]?.add(group: name, at: Offset(UInt64(clamping: group.offsets[number]?.offset ?? 0)))
      }
    }
    return retentions
  }

  /// The start of each partition may move as far as this record.
  package var firstKeptJobs: [PartitionNumber: KeptJob] { jobRetentions.mapValues(\.firstKept) }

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

  /// The offsets whose records a merge may remove as finished jobs, wherever they lie. They may cover markers and
  /// records that are gone already.
  package var removableJobs: [PartitionNumber: OffsetSet] {
    guard clusterVersion.has(.gapsForFinishedJobs) else { return [:] }
    return jobRetentions.mapValues(\.removable).filter { !$0.value.isEmpty }
  }

  /// The offsets of ``firstKeptJobs``.
  package var finishedOffsets: [PartitionNumber: Offset] { firstKeptJobs.mapValues(\.offset) }

  /// Whether the pending merge would remove jobs that must stay, because a queue was created, reset or redriven since it
  /// was planned.
  package var pendingMergeLosesJobs: Bool {
    guard let planned = manifest.pending?.job.finishedJobs, !planned.isEmpty else { return false }
    let removable = removableJobs
    return planned.contains { number, offsets in
      guard let start = topics.partition(number)?.startOffset else { return false }
      return !offsets.clamped(to: start..<Offset(.max)).subtracting(removable[number] ?? OffsetSet()).isEmpty
    }
  }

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
