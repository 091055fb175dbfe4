import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Reads dead letters for one queue, and tells retention which jobs no longer have one.
/// It runs on the log's event loop. Retention keeps whatever it has not reviewed yet.
final class LetterReviewer {
  /// Many queues may read at a time, so each read is small.
  private static let readBytes = 256 << 10
  /// Letters that expire one by one would keep the reviewer reading, so it pauses this many times as long as it has worked.
  private static let pauseFactor: Int64 = 4
  private static let longestPause = TimeAmount.minutes(1)
  /// A partition's ranges take less than a quarter of this in an entry, which leaves the rest to the queue's settings.
  private static let entryBytesPerItem = 256

  let name: String
  private var runningSince: NIODeadline?
  private var nextReview = NIODeadline.distantPast
  /// Whether a job was requeued during this review. It may have a new letter by the end.
  var hasMissedRequeue = false
  private var openLetters = OpenLetters()
  /// The reason why the last review has failed.
  private(set) var failure: BrokerError?

  /// The committed state at the start of a review, in which the letters and their counts agree.
  struct Pass {
    let coordinator: QueueCoordinator
    let table: QueueTable
    let topics: TopicTable
    /// The partitions whose jobs may have dead letters.
    var failed: [PartitionNumber: QueueProgress] = [:]

    /// The most partitions or ranges that one entry names.
    var itemsInEntry: Int { max(1, coordinator.log.batchLimits.maximumBatchBytes / LetterReviewer.entryBytesPerItem) }

    func start(of number: PartitionNumber) -> Offset { topics.partition(number)?.startOffset ?? Offset(0) }

    /// Returns the letters that a redrive can still send back, if need be after a reset of its queue.
    func openLetters(in letterTopics: [Topic], of queue: String) -> [PartitionNumber: OffsetSet] {
      let name = GroupSettings.redriveQueue(of: queue)
      let redrive = table[name].flatMap { GroupSettings($0.settings)[.owner] == GroupSettings.redriveOwner ? $0 : nil }
      let notes = coordinator.notes(of: name)
      let proposed = coordinator.stored(name)?.partitions
      return letterTopics.flatMap(\.partitions).compactMap(topics.partition).reduce(into: [:]) { sources, partition in
        let progress = redrive?.partitions[partition.number] ?? QueueProgress(start: Offset(0))
        // The job of a letter that a redrive could not send may be its only copy.
        let kept =
          proposed?[partition.number]?.kept ?? notes[partition.number].kept(by: progress, before: progress.next)
        sources[partition.number] = progress.openOffsets.union(kept.skipped)
          .clamped(to: partition.startOffset..<partition.nextOffset)
      }
    }
  }

  init(queue name: String) { self.name = name }

  func review(_ coordinator: QueueCoordinator) {
    let now = coordinator.log.environment.now
    guard runningSince == nil, now >= nextReview, let table = coordinator.log.committed(QueueTable.self),
      let group = table[name], let topics = coordinator.log.topics, coordinator.queue(name)?.changesInFlight == 0,
      coordinator.queues[ExactText(GroupSettings.redriveQueue(of: name))]?.changesInFlight ?? 0 == 0
    else { return }
    runningSince = now
    hasMissedRequeue = false
    var pass = Pass(coordinator: coordinator, table: table, topics: topics)
    let notes = QueueNotes(group.settings)
    let started = coordinator.topics(of: group)
    let live = started.filter { $0.deletedAt == nil }
    let noted = live.flatMap(\.partitions).filter { group.partitions[$0].map { $0.kept == nil } == true }
    guard noted.isEmpty else { return replaceNotes(of: noted, pass) }
    let followed = live.filter(\.settings.followsQueues).flatMap(\.partitions).filter { group.partitions[$0] != nil }
    // An earlier release's queue gets its notes at once, because they depend on the retention that it has had.
    let lacksNotes = started.contains { notes.authorities[$0.partitions[0]] == nil }
    guard !followed.isEmpty || lacksNotes else { return finish(nil, pass) }
    for number in followed {
      guard let progress = group.partitions[number], progress.kept?.lettered.isEmpty == false else { continue }
      pass.failed[number] = progress
    }
    let target = GroupSettings(group.settings).deadLetterTopic
    let current = target.flatMap(topics.catalogTopic(named:)).map { [$0.partitions[0]] } ?? []
    let letterTopics =
      notes.letterTopics.union(current).sorted().compactMap(topics.topic(of:))
      + topics.deletedTopics.filter { $0.name.rawValue == target }
    // The letters of a deleted topic cannot be read, but come back if it is undeleted.
    if letterTopics.contains(where: { $0.deletedAt != nil }) { pass.failed = [:] }
    openLetters.update(
      sources: pass.failed.isEmpty ? [:] : pass.openLetters(in: letterTopics, of: name), partitions: followed)
    findOpenLetters(pass)
  }

  private func findOpenLetters(_ pass: Pass) {
    guard let (source, offsets) = openLetters.nextRead else { return freeJobs(pass) }
    read(offsets, of: source, pass) { [self] items, end in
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

  private func freeJobs(_ pass: Pass) {
    var spareGaps = QueueTable.maximumKeptGaps / 2 - pass.table.keptGapCount
    var spareItems = pass.itemsInEntry
    var marks: [QueueChange.Operation] = []
    for (number, progress) in pass.failed.sorted(by: { $0.key < $1.key }) where spareItems > 0 {
      let freed = progress.jobsWithoutLetters(open: openLetters.jobs(in: number), spareGaps: &spareGaps)
      guard !freed.isEmpty else { continue }
      marks.append(.mark(number, .lettersGone, OffsetSet(freed.prefix(spareItems))))
      // Each mark repeats the queue's name.
      spareItems -= freed.count + 1
    }
    write(pass) { [self] _ in hasMissedRequeue ? [] : marks }
  }

  /// Ends the review with a change of the notes, and with the operations that `change` returns.
  func write(_ pass: Pass, _ change: (inout QueueNotes) -> [QueueChange.Operation]) {
    let completion: QueueHandle.Completion = { [self] in finish($0, pass) }
    pass.coordinator.changeNotes(of: name, completion: completion) { isCurrent(in: pass) ? change(&$0) : [] }
  }

  private func finish(_ error: BrokerError?, _ pass: Pass) {
    let now = pass.coordinator.log.environment.now
    nextReview = now + min((now - (runningSince ?? now)) * Self.pauseFactor, Self.longestPause)
    runningSince = nil
    failure = error
  }

  /// A reset replaces the queue's reviewer, whose findings would be out of date.
  private func isCurrent(in pass: Pass) -> Bool { pass.coordinator.queue(name)?.reviewer === self }

  /// - Parameter next: gets the first records of the range, and the offset after them. It runs in a later step.
  func read(
    _ offsets: Range<Offset>, of number: PartitionNumber, _ pass: Pass,
    _ next: @escaping ([QueueWindow.Item], Offset) -> Void
  ) {
    let coordinator = pass.coordinator
    let loop = coordinator.log.environment.eventLoop
    coordinator.catalog.window(
      of: number, from: offsets.lowerBound, maximumBytes: Self.readBytes, for: coordinator.queue(name)?.user
    ).hop(to: loop).assumeIsolated().whenComplete { [self] result in
      switch result {
      case .failure(let error): finish(BrokerError(reading: offsets.lowerBound, error), pass)
      case .success(let window):
        // If the letters were removed meanwhile, the next review starts behind them.
        guard let window, !window.layout.offsets.isEmpty, isCurrent(in: pass) else { return finish(nil, pass) }
        let found = window.layout.offsets.clamped(to: offsets)
        loop.assumeIsolated().execute { next(Array(window.items(in: found)), found.upperBound) }
      }
    }
  }
}
