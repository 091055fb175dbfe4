import GroupProtocols
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Replaces the notes about partitions that cluster versions 4 and 5 wrote.
extension LetterReviewer {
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
