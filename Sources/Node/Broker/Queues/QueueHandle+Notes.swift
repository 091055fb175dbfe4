import GroupProtocols
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Keeps the ``QueueNotes`` in step with the changes that users make.
extension QueueHandle {
  /// Returns the operations with the notes that follow from them, so that both share an entry.
  ///
  /// - Parameter named: the topics that the caller has named to set the queue up.
  func addingNotes(
    to operations: [QueueChange.Operation], named: [String], remembersFinished: Bool
  ) throws(BrokerError) -> [QueueChange.Operation] {
    guard let table = log.latestTopics else { return operations }
    let group = coordinator.stored(name)
    var stored = group?.settings ?? [:]
    var started = Set<PartitionNumber>()
    var others: [QueueChange.Operation] = []
    for operation in operations {
      if case .start(let starts, _) = operation { started.formUnion(starts.keys) }
      if case .configure(_, let settings) = operation { stored = settings } else { others.append(operation) }
    }
    var notes = coordinator.notes(of: name)
    let settings = GroupSettings(stored)
    let joined = table.names(of: started).map(\.topic.rawValue).filter(isNew(topic:))
    for topic in joined.compactMap(queues.catalog.lookUp) { notes.authorities[topic.partitions[0]] = nil }
    // Workers often repeat the creation when they start, which must not change an authority that the queue has.
    for topic in (joined + named).compactMap(queues.catalog.lookUp)
    where topic.name != .log && notes.authorities[topic.partitions[0]] ?? .nothing == .nothing {
      notes.authorities[topic.partitions[0]] = settings.authority(
        in: topic.settings, mayTrim: gate.allows(.deleteRecords, on: topic.name.rawValue, to: caller))
    }
    let former = self.settings.deadLetterTopic
    if former != settings.deadLetterTopic,
      group?.partitions.contains(where: { $0.value.totals.deadLetters > 0 }) == true
    {
      for topic in table.topicsByName + table.deletedTopics where topic.name.rawValue == former {
        notes.letterTopics.insert(topic.partitions[0])
      }
    }
    // The letters that another queue has finished under a redrive's name were not sent back.
    let isImpostor =
      name.hasSuffix(GroupSettings.redriveQueue(of: "")) && self.settings[.owner] != GroupSettings.redriveOwner
    if remembersFinished, !isImpostor {
      notes.rememberFinished(
        leftBy: others, in: group?.partitions ?? [:], entryBytes: log.batchLimits.maximumBatchBytes)
    }
    let recorded = notes.record(others, after: group?.partitions ?? [:], in: table)
    let (result, unfinishedCount) = notes.skipFinished(in: recorded)
    notes.forgetFinished(goneFrom: table)
    try admit(unfinished: unfinishedCount)
    stored = notes.stored(in: stored)
    let isConfigured = others.count < operations.count || stored != group?.settings ?? [:]
    return isConfigured ? result + [.configure(user: user, settings: stored)] : result
  }

  /// The records before a finished job are tracked one by one, and so are limited.
  private func admit(unfinished count: Int) throws(BrokerError) {
    guard count > 0, let queue = coordinator.queue(name) else { return }
    guard count > SharePartition.maximumUnfinished || coordinator.quota.refuse(records: count, of: queue) != nil else {
      return
    }
    throw .queue(
      .full(
        "an earlier queue \(name.debugDescription) has finished jobs that lie behind \(count) other records, which is too many "
          + "to leave them out: start at latest, and then choose the position with 'logctl queues reset'"))
  }

  /// A worker that finishes letters in a redrive's queue has not sent them back, so they count as skipped.
  ///
  /// The note is proposed within this call, and so before the acknowledgement.
  func noteWorked(_ letters: () -> [(partition: PartitionNumber, offsets: Range<Offset>)]) throws(BrokerError) {
    guard settings[.owner] == GroupSettings.redriveOwner else { return }
    var refusal: BrokerError?
    noteSkipped(letters, in: \.skipped) { refusal = $0 }
    if let refusal { throw refusal }
  }

  /// Whether naming the topic again would give the queue an authority that it lacks.
  func canAuthorize(in topic: String) -> Bool {
    queues.catalog.lookUp(topic).map { coordinator.notes(of: name).authorities[$0.partitions[0]] } == .nothing
      && gate.allows(.deleteRecords, on: topic, to: caller) && gate.allows(.changeGroupSettings, on: name, to: caller)
  }

  /// Keeps letters from counting as sent back when they are accepted.
  ///
  /// - Parameter areForeign: whether they belong to other queues. The notes leave those out, because they have only
  ///   one range, and the leader reads the letters instead.
  func noteUnsent(_ receipts: [QueueReceipt], areForeign: Bool, completion: @escaping Completion) {
    let letters = receipts.map { ($0.partition, Range(only: $0.offset)) }
    noteSkipped({ letters }, in: areForeign ? nil : \.unsent, completion: completion)
  }

  /// - Parameter field: the note that takes the letters of a partition without ``KeptOffsets``.
  private func noteSkipped(
    _ letters: () -> [(partition: PartitionNumber, offsets: Range<Offset>)],
    in field: WritableKeyPath<QueueNotes.Partition, Range<Offset>>?, completion: @escaping Completion
  ) {
    coordinator.changeNotes(of: name, completion: completion) { notes in
      let progress = coordinator.stored(name)?.partitions
      var marked: [PartitionNumber: OffsetSet] = [:]
      for (number, offsets) in letters() {
        if progress?[number]?.kept != nil {
          marked[number, default: OffsetSet()].insert(offsets)
        } else if let field {
          let start = log.topics?.partition(number)?.startOffset ?? Offset(0)
          notes[number][keyPath: field].extend(over: offsets, logStart: start)
        }
      }
      return marked.sorted { $0.key < $1.key }.map { .mark($0.key, .skipped, $0.value) }
    }
  }
}

extension GroupSettings {
  /// Retention ignores an authority for jobs in a dead-letter topic, so a queue gets none there.
  func authority(in topic: TopicSettings, mayTrim: Bool) -> QueueNotes.Authority {
    guard mayTrim else { return .nothing }
    if self[.owner] == Self.redriveOwner { return .sentLetters }
    return topic.takesDeadLetters ? .nothing : .finishedJobs
  }
}

extension AcknowledgementKind {
  var finishesRecord: Bool { self == .accept || self == .reject }
}
