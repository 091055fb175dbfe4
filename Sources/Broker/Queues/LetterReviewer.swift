import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Reads dead letters for one queue, and tells retention through the ``QueueNotes`` which jobs and letters must stay.
/// It runs on the log's event loop. Retention keeps whatever it has not reviewed yet.
final class LetterReviewer {
  /// Many queues may read at a time, so each read is small.
  private static let readBytes = 256 << 10

  private let name: String
  private var isRunning = false
  private var openLetters = OpenLetters()
  /// The first letter of each partition that was not sent back, which is not read again until it is.
  private var unsent: [PartitionNumber: (offset: Offset, queue: String?)] = [:]
  /// The reason why the last review has failed.
  private(set) var failure: BrokerError?

  /// The committed state at the start of a review, in which the letters and their counts agree.
  private struct Pass {
    let coordinator: QueueCoordinator
    let table: QueueTable
    let topics: TopicTable
    /// The partitions whose jobs have had dead letters.
    var failed: [PartitionNumber: QueueProgress] = [:]
    /// The letters that this queue, as a redrive's, has passed and that are not known to be sent back.
    var passed: [PartitionNumber: Range<Offset>] = [:]
    var notes: [String: QueueNotes] = [:]

    func sources(in letterTopics: [Topic], of queue: String) -> [PartitionNumber: OpenLetters.Source] {
      let redrive = table[GroupSettings.redriveQueue(of: queue)].flatMap {
        GroupSettings($0.settings)[.owner] == GroupSettings.redriveOwner ? $0 : nil
      }
      let notes = coordinator.notes(of: GroupSettings.redriveQueue(of: queue))
      return letterTopics.flatMap(\.partitions).compactMap(topics.partition).reduce(into: [:]) { sources, partition in
        // The job of a letter that a redrive could not send may be its only copy.
        var skipped = notes[partition.number].skipped
        skipped.extend(over: notes[partition.number].unsent, logStart: partition.startOffset)
        sources[partition.number] = OpenLetters.Source(
          offsets: partition.startOffset..<partition.nextOffset, redrive: redrive?.partitions[partition.number],
          skipped: skipped)
      }
    }

    mutating func wasSent(_ offset: Offset, in number: PartitionNumber, to queue: String?) -> Bool {
      guard let name = queue.map(GroupSettings.redriveQueue), let redrive = table[name],
        redrive.partitions[number]?.isFinished(offset) == true, let topic = topics.topic(of: number)
      else { return false }
      let found = notes[name] ?? QueueNotes(redrive.settings)
      notes[name] = found
      return found.authorities[topic.partitions[0]] == .sentLetters && !found[number].skipped.contains(offset)
        && !found[number].unsent.contains(offset)
    }
  }

  init(queue name: String) { self.name = name }

  func review(_ coordinator: QueueCoordinator) {
    guard !isRunning, let table = coordinator.log.committed(QueueTable.self), let group = table[name],
      let topics = coordinator.log.topics, coordinator.queue(name)?.changesInFlight == 0,
      coordinator.queues[ExactText(GroupSettings.redriveQueue(of: name))]?.changesInFlight ?? 0 == 0
    else { return }
    let notes = QueueNotes(group.settings)
    let started = coordinator.topics(of: group)
    let followed = started.filter { $0.settings.followsQueues && $0.deletedAt == nil }
    // An earlier release's queue gets its notes at once, because they depend on the retention that it has had.
    let lacksNotes = started.contains { notes.authorities[$0.partitions[0]] == nil }
    guard !followed.isEmpty || lacksNotes else { return finish(nil) }
    var pass = Pass(coordinator: coordinator, table: table, topics: topics)
    var jobStarts: [PartitionNumber: Offset] = [:]
    for topic in followed {
      for number in topic.partitions {
        guard let progress = group.partitions[number], let start = topics.partition(number)?.startOffset else {
          continue
        }
        jobStarts[number] = start
        if progress.totals.deadLetters > 0 { pass.failed[number] = progress }
        let first = max(start, notes[number].sentEnd)
        if notes.authorities[topic.partitions[0]] == .sentLetters, first < progress.start {
          pass.passed[number] = first..<progress.start
        }
      }
    }
    let target = GroupSettings(group.settings).deadLetterTopic
    let current = target.flatMap(topics.catalogTopic(named:)).map { [$0.partitions[0]] } ?? []
    let letterTopics =
      notes.letterTopics.union(current).sorted().compactMap(topics.topic(of:))
      + topics.deletedTopics.filter { $0.name.rawValue == target }
    // The letters of a deleted topic cannot be read, but come back if it is undeleted.
    if letterTopics.contains(where: { $0.deletedAt != nil }) { pass.failed = [:] }
    openLetters.update(
      sources: pass.failed.isEmpty ? [:] : pass.sources(in: letterTopics, of: name), jobStarts: jobStarts)
    isRunning = true
    findOpenLetters(pass)
  }

  private func findOpenLetters(_ pass: Pass) {
    guard let (source, offsets) = openLetters.nextRead else { return findSentLetters(pass) }
    read(offsets, of: source, pass.coordinator) { [self] items, end in
      for item in items {
        guard let letter = DeadLetter(item.record, queue: name), let job = letter.offset,
          let number = pass.topics.number(of: letter.partition, in: letter.topic)
        else { continue }
        openLetters.add(letter: item.offset, in: source, job: job, in: number)
      }
      openLetters.finishRead(of: source, before: end)
      findOpenLetters(pass)
    }
  }

  private func findSentLetters(_ pass: Pass) {
    var pass = pass
    for (number, offsets) in pass.passed.sorted(by: { $0.key < $1.key }) where !offsets.isEmpty {
      if let (offset, queue) = unsent[number], offset == offsets.lowerBound,
        !pass.wasSent(offset, in: number, to: queue)
      {
        continue
      }
      return read(offsets, of: number, pass.coordinator) { [self] items, end in
        let letters = items.map { (offset: $0.offset, queue: DeadLetter.queue(of: $0.record)) }
        unsent[number] = letters.first { !pass.wasSent($0.offset, in: number, to: $0.queue) }
        pass.passed[number] = (unsent[number]?.offset ?? end)..<offsets.upperBound
        findSentLetters(pass)
      }
    }
    write(pass)
  }

  private func write(_ pass: Pass) {
    pass.coordinator.changeNotes(of: name, completion: finish) { notes in
      guard isCurrent(in: pass.coordinator) else { return }
      for (number, offsets) in pass.passed { notes[number].sentEnd = offsets.lowerBound }
      for (number, progress) in pass.failed {
        let old = notes[number].review
        let new = openLetters.review(of: number, progress)
        let keepsSameJobs = new.hasLetter ? new.floor == old.floor : new.letterCount == old.letterCount
        if new.hasLetter != old.hasLetter || !keepsSameJobs { notes[number].review = new }
      }
    }
  }

  private func finish(_ error: BrokerError?) {
    failure = error
    isRunning = false
  }

  /// A reset replaces the queue's reviewer, whose findings would be out of date.
  private func isCurrent(in coordinator: QueueCoordinator) -> Bool { coordinator.queue(name)?.reviewer === self }

  /// - Parameter next: gets the first records of the range, and the offset after them. It runs in a later step.
  private func read(
    _ offsets: Range<Offset>, of number: PartitionNumber, _ coordinator: QueueCoordinator,
    _ next: @escaping ([QueueWindow.Item], Offset) -> Void
  ) {
    let loop = coordinator.log.environment.eventLoop
    coordinator.catalog.window(
      of: number, from: offsets.lowerBound, maximumBytes: Self.readBytes, for: coordinator.queue(name)?.user
    ).hop(to: loop).assumeIsolated().whenComplete { [self] result in
      switch result {
      case .failure(let error): finish(BrokerError(reading: offsets.lowerBound, error))
      case .success(let window):
        // If the letters were removed meanwhile, the next review starts behind them.
        guard let window, !window.layout.offsets.isEmpty, isCurrent(in: coordinator) else { return finish(nil) }
        let found = window.layout.offsets.clamped(to: offsets)
        loop.assumeIsolated().execute { next(Array(window.items(in: found)), found.upperBound) }
      }
    }
  }
}
