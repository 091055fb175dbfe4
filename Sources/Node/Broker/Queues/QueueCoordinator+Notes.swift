import Authorization
import GroupProtocols
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Reads and writes the ``QueueNotes``.
extension QueueCoordinator {
  /// Returns the notes with all proposed changes, and with estimates for the topics that an earlier release has added.
  func notes(of name: String) -> QueueNotes {
    guard let group = stored(name) else { return QueueNotes([:]) }
    var notes = QueueNotes(group.settings)
    for topic in topics(of: group) where notes.authorities[topic.partitions[0]] == nil {
      let settings = GroupSettings(group.settings)
      notes.authorities[topic.partitions[0]] = inheritedAuthority(of: group, settings, in: topic)
      for number in topic.partitions {
        guard let progress = group.partitions[number], let start = log.topics?.partition(number)?.startOffset else {
          continue
        }
        var isSlowest: Bool {
          log.proposed(QueueTable.self)?.groups.allSatisfy {
            $0.value.partitions[number]?.start ?? progress.start >= progress.start
          } == true
        }
        // The totals leave out markers and holes, which must not stop a queue that had no way to skip.
        let isPlain = settings.start == .earliest && progress.totals.dropped == 0 && topic.settings.followsQueues
        if isPlain, settings[.owner] != GroupSettings.redriveOwner { continue }
        let skips = progress.possibleSkips(
          startedAtEarliest: settings.start == .earliest,
          deletedAtOnce: topic.settings.followsQueues && topic.settings.retentionMilliseconds == nil && isSlowest)
        notes[number].skipped.extend(over: skips, logStart: start)
        // A redrive's totals do not say which of the letters that it accepted were sent back.
        if settings[.owner] == GroupSettings.redriveOwner {
          notes[number].unsent.extend(over: Offset(0)..<progress.next, logStart: start)
        }
      }
    }
    return notes
  }

  /// The table has only the name of a queue's creator, which does not show an administrator's rights. So a queue that
  /// was set up with its topics goes on deleting jobs, though not dead letters.
  private func inheritedAuthority(
    of group: QueueTable.Group, _ settings: GroupSettings, in topic: Topic
  ) -> QueueNotes.Authority {
    let creator = Caller(identity: Identity(subject: Subject(group.user), profile: .client), address: nil)
    let mayTrim =
      settings.hasFixedTopics && !topic.settings.takesDeadLetters
      || catalog.gate.allows(.deleteRecords, on: topic.name.rawValue, to: creator)
    return settings.authority(in: topic.settings, mayTrim: mayTrim)
  }

  /// Returns the topics in which a queue has started, with deleted ones and without `log`.
  func topics(of group: QueueTable.Group) -> [Topic] {
    let table = log.topics
    var seen = Set<TopicID>()
    return group.partitions.keys.sorted().compactMap { table?.topic(of: $0) }.filter { seen.insert($0.id).inserted }
  }

  /// Frees the space of a deleted queue once its finished jobs have left their topics.
  func forgetRemovedJobs(of name: String) {
    guard let settings = stored(name)?.settings, QueueNotes.finishedBytes(in: settings) > 0, let topics = log.topics
    else { return }
    let completion: QueueHandle.Completion = { [self] _ in reload(name) }
    changeNotes(of: name, completion: completion) { notes in
      notes.forgetFinished(goneFrom: topics)
      return []
    }
  }

  /// Writes the changed notes in one entry with the operations that `change` returns, and nothing if there are neither.
  func changeNotes(
    of name: String, completion: @escaping QueueHandle.Completion,
    _ change: (inout QueueNotes) -> [QueueChange.Operation]
  ) {
    // The proposal may answer callers, and what they do then must come before the settings are read.
    log.proposeTurn()
    guard checkLeadership() else { return completion(notLeader) }
    var notes = notes(of: name)
    guard let group = stored(name), group.isQueue || !notes.finished.isEmpty else {
      return completion(.queue(.notFound(name)))
    }
    var operations = change(&notes)
    let settings = notes.stored(in: group.settings)
    if settings != group.settings { operations.append(.configure(user: group.user, settings: settings)) }
    guard !operations.isEmpty else { return completion(nil) }
    let command = QueueAdminCommand(changes: operations.map { QueueChange(name, $0) })
    log.submit(.table(command)) { [self] result in
      guard case .failure(let failure) = result else { return completion(nil) }
      endIfLogWasCut(after: failure)
      completion(BrokerError(failure))
    }
  }
}
