import GroupProtocols
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Writes the notes about partitions in cluster versions 4 and 5, and replaces them after a raise.
extension LetterReviewer {
  /// - Parameter followed: the queue's partitions in topics that follow their queues.
  func writeNotes(of followed: [PartitionNumber], _ openLetters: OpenLetters, _ pass: Pass) {
    let group = pass.table[name]
    let notes = QueueNotes(group?.settings ?? [:])
    var passed: [PartitionNumber: Range<Offset>] = [:]
    for number in followed {
      guard let topic = pass.topics.topic(of: number), notes.authorities[topic.partitions[0]] == .sentLetters,
        let end = group?.partitions[number]?.start
      else { continue }
      let first = max(pass.start(of: number), notes[number].sentEnd)
      if first < end { passed[number] = first..<end }
    }
    findSentLetters(among: passed, pass) { [self] rest in
      write(pass) { notes in
        for (number, offsets) in rest { notes[number].sentEnd = offsets.lowerBound }
        for (number, progress) in pass.failed {
          let old = notes[number].review
          let new = openLetters.review(of: number, progress, from: pass.start(of: number))
          let keepsSameJobs = new.hasLetter ? new.floor == old.floor : new.letterCount == old.letterCount
          if new.hasLetter != old.hasLetter || !keepsSameJobs { notes[number].review = new }
        }
        return []
      }
    }
  }

  /// - Parameter next: gets each range from its first letter on that was not sent back.
  private func findSentLetters(
    among passed: [PartitionNumber: Range<Offset>], _ pass: Pass,
    then next: @escaping ([PartitionNumber: Range<Offset>]) -> Void
  ) {
    var redrives = Redrives(pass: pass)
    for (number, offsets) in passed.sorted(by: { $0.key < $1.key }) where !offsets.isEmpty {
      if let (offset, queue) = unsent[number], offset == offsets.lowerBound,
        !redrives.haveSent(offset, in: number, to: queue)
      {
        continue
      }
      return read(offsets, of: number, pass) { [self] items, end in
        let letters = items.map { (offset: $0.offset, queue: DeadLetter.queue(of: $0.record)) }
        unsent[number] = letters.first { !redrives.haveSent($0.offset, in: number, to: $0.queue) }
        var rest = passed
        rest[number] = (unsent[number]?.offset ?? end)..<offsets.upperBound
        findSentLetters(among: rest, pass, then: next)
      }
    }
    next(passed)
  }

  /// Gives the first of these partitions their ``KeptOffsets``. The next reviews do the same for the others.
  func replaceNotes(of partitions: [PartitionNumber], _ pass: Pass) {
    let number = partitions[0]
    guard let group = pass.table[name], let progress = group.partitions[number],
      GroupSettings(group.settings)[.owner] == GroupSettings.redriveOwner
        || QueueNotes(group.settings).authorities.values.contains(.sentLetters)
    else { return track(partitions.prefix(pass.itemsInEntry), pass) }
    // The notes of a redrive do not say which of the letters that it has passed were another queue's.
    var doubtful = OffsetSet(progress.next..<Offset(.max))
    func readLetters(from offset: Offset) {
      guard offset < progress.next else { return track([number], skipping: doubtful, pass) }
      read(offset..<progress.next, of: number, pass) { [name] items, end in
        for item in items where DeadLetter.queue(of: item.record).map(GroupSettings.redriveQueue) != name {
          doubtful.insert(Range(only: item.offset))
        }
        doubtful.fillGaps(leaving: pass.itemsInEntry)
        readLetters(from: end)
      }
    }
    readLetters(from: max(pass.start(of: number), QueueNotes(group.settings)[number].sentEnd))
  }

  private func track(
    _ partitions: ArraySlice<PartitionNumber>, skipping doubtful: OffsetSet = OffsetSet(), _ pass: Pass
  ) {
    write(pass) { notes in
      let proposed = pass.coordinator.stored(name)?.partitions
      var tracked: [PartitionNumber: KeptOffsets] = [:]
      for number in partitions {
        guard let progress = proposed?[number], progress.kept == nil,
          let end = pass.coordinator.log.latestTopics?.partition(number)?.nextOffset
        else { continue }
        var kept = notes[number].kept(by: progress, before: end)
        kept.skipped = kept.skipped.union(doubtful.clamped(to: Offset(0)..<progress.next))
        tracked[number] = kept
        notes[number] = QueueNotes.Partition()
      }
      return tracked.isEmpty ? [] : [.track(tracked)]
    }
  }
}

/// The queues of all redrives, whose notes are parsed once.
private struct Redrives {
  let pass: LetterReviewer.Pass
  var notes: [String: QueueNotes] = [:]

  mutating func haveSent(_ offset: Offset, in number: PartitionNumber, to queue: String?) -> Bool {
    guard let name = queue.map(GroupSettings.redriveQueue), let redrive = pass.table[name],
      redrive.partitions[number]?.isFinished(offset) == true, let topic = pass.topics.topic(of: number)
    else { return false }
    let found = notes[name] ?? QueueNotes(redrive.settings)
    notes[name] = found
    return found.authorities[topic.partitions[0]] == .sentLetters && !found[number].skipped.contains(offset)
      && !found[number].unsent.contains(offset)
  }
}
