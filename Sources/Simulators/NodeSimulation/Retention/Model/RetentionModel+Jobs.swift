/// The promises of docs/reference/queues.md about jobs.
extension RetentionModel {
  enum Response {
    case accept, reject, renew
    case release(after: Duration?)
    case postpone(by: Duration)
  }

  /// The model hears of a lock within this time.
  private static let lockTolerance = Duration.seconds(3)
  private static let lockExtension = Duration.seconds(10)
  /// A delay that goes by running time may be a sixteenth longer.
  private static let longestWait = 1.0625

  // MARK: Administration

  /// Does nothing if the queue has the topic.
  mutating func add(topic: Int, to name: String, mayTrim: Bool) {
    guard var queue = contents.queues[name] else { return }
    if queue.topics[topic] == nil {
      let state: ModelJob.State = queue.startsAtEarliest ? .open : queue.startsAtAge ? .uncertain : .skipped
      for place in places(in: topic) {
        queue.jobs[place] = contents.formerJobs[name]?.removeValue(forKey: place) ?? ModelJob(state: state)
      }
    }
    let mayDelete = mayTrim && !contents.topics[topic].rules.takesDeadLetters
    queue.topics[topic] = queue.topics[topic] == true || mayDelete
    contents.queues[name] = queue
  }

  mutating func remove(topic: Int, from name: String) {
    guard var queue = contents.queues[name] else { return }
    for (place, job) in queue.jobs where place.topic == topic {
      let isFinished = job.state == .accepted || job.state == .dead
      let mayHaveEnded = job.mayHaveEnded || job.state == .failing
      guard mayHaveEnded || job.state == .uncertain else { continue }
      contents.formerJobs[name, default: [:]][place] = ModelJob(
        state: isFinished ? job.state : .uncertain, mayHaveEnded: mayHaveEnded)
    }
    queue.topics[topic] = nil
    queue.jobs = queue.jobs.filter { $0.key.topic != topic }
    contents.queues[name] = queue
  }

  mutating func delete(queue name: String) {
    for topic in (contents.queues[name]?.topics ?? [:]).keys { remove(topic: topic, from: name) }
    contents.queues[name] = nil
  }

  mutating func configure(queue name: String, _ edits: [String: String?]) {
    guard var queue = contents.queues[name] else { return }
    queue.hadTimeHeader = queue.hasTimeHeader || queue.hadTimeHeader
    if let former = queue.deadLetterTopic { queue.formerDeadLetterTopics.insert(former) }
    queue.settings = queue.settings.applying(edits)
    // The backoff of a running job may go by the old settings or by the new ones.
    for (place, job) in queue.jobs {
      queue.jobs[place]?.askedAt = nil
      guard let backoff = job.pause?.backoff else { continue }
      let longest = max(backoff, queue.longestBackoff)
      queue.jobs[place]?.pause?.backoff = longest
      if edits.keys.contains(where: ModelQueue.lockSettings.contains) {
        queue.jobs[place]?.pause?.mayHoldAllKeys = true
      }
    }
    contents.queues[name] = queue
  }

  /// The jobs that a reset passes over are skipped.
  mutating func reset(_ name: String, to start: RecordPlace) {
    for place in places(in: start.topic) where place.partition == start.partition {
      if place >= start {
        contents.queues[name]?.jobs[place] = ModelJob()
      } else if let job = contents.queues[name]?.jobs[place], job.mayBeUnfinished {
        // A job that has failed without a dead letter was finished before the reset came.
        let mayHaveEnded = job.mayHaveEnded && !job.isSurelyUnfinished
        contents.queues[name]?.jobs[place] = ModelJob(state: .skipped, mayHaveEnded: mayHaveEnded)
      }
    }
  }

  mutating func purge(_ name: String) {
    for (place, job) in contents.queues[name]?.jobs ?? [:]
    where job.mayBeUnfinished && contents.topics[place.topic].state == .live {
      contents.queues[name]?.jobs[place]?.askedAt = nil
      guard !isLocked(job) else { continue }
      contents.queues[name]?.jobs[place]?.state = job.deliveries == 0 ? .skipped : .uncertain
      contents.queues[name]?.jobs[place]?.lock = nil
    }
  }

  mutating func changeJobs(_ change: (ModelQueue, inout ModelJob) -> Void) {
    for (name, var queue) in contents.queues {
      for (place, var job) in queue.jobs where job.mayBeUnfinished && job.deliveries > 0 {
        change(queue, &job)
        queue.jobs[place] = job
      }
      contents.queues[name] = queue
    }
  }

  // MARK: Workers

  /// A worker has asked for jobs, so the leader has looked at the queue by now.
  mutating func notePoll(of name: String) {
    guard let queue = contents.queues[name], !queue.isPaused, !areDisksShort else { return }
    for (place, var job) in queue.jobs where job.mayBeUnfinished && contents.topics[place.topic].state == .live {
      if job.askedAt?.leaderChanges != time.now.leaderChanges { job.askedAt = time.now }
      if let pause = job.pause, let backoff = pause.backoff, isOver(pause, for: job) {
        job.pause = .init(since: time.now, duration: backoff)
      }
      contents.queues[name]?.jobs[place] = job
    }
  }

  mutating func deliver(_ place: RecordPlace, in name: String, count: Int, delivery: Int) throws(RetentionFinding) {
    guard let queue = contents.queues[name], var job = queue.jobs[place], job.mayBeUnfinished else {
      throw RetentionFinding("a finished or skipped job is not delivered", "\(name) delivers it: \(describe(place))")
    }
    guard !isLocked(job) else {
      throw RetentionFinding("a lock is kept", "\(name) delivers a locked job: \(describe(place))")
    }
    job.state = .open
    job.deliveries = count
    lock(&job, in: queue, delivery: delivery)
    contents.queues[name]?.jobs[place] = job
  }

  /// The server has confirmed a worker's response.
  mutating func respond(_ response: Response, to place: RecordPlace, in name: String, delivery: Int, attempt: Int) {
    guard let queue = contents.queues[name], var job = queue.jobs[place] else { return }
    job.state = .open
    // The lock has lasted, so no redrive has reset the count, even if the model had to allow for that.
    job.deliveries = attempt
    job.lock = nil
    switch response {
    case .accept: return finish(place, in: name, as: .accepted)
    case .reject: job.state = .failing
    case .renew:
      let mayHoldAllKeys = job.pause?.mayHoldAllKeys == true
      lock(&job, in: queue, delivery: delivery)
      job.pause?.mayHoldAllKeys = mayHoldAllKeys
    case .release(let delay): job.pause = .init(since: time.now, duration: delay ?? queue.longestBackoff)
    case .postpone(let delay):
      job.pause = .init(since: time.now, duration: delay)
      job.deliveries -= 1
    }
    contents.queues[name]?.jobs[place] = job
  }

  /// The server has told a worker that its lock has ended.
  func observeEndOfLock(on place: RecordPlace, in name: String, delivery: Int) throws(RetentionFinding) {
    guard let job = contents.queues[name]?.jobs[place], let lock = job.lock, lock.delivery == delivery, isLocked(job),
      self[place].isPresent, contents.topics[place.topic].changedAt.trueTime <= lock.since.trueTime
    else { return }
    let what = "a lock of \(lock.duration.text) in \(name) has ended after \(time.age(of: lock.since))"
    throw RetentionFinding("a lock is kept", "\(what): \(describe(place))")
  }

  private func lock(_ job: inout ModelJob, in queue: ModelQueue, delivery: Int) {
    job.lock = ModelJob.Lock(delivery: delivery, since: time.now, duration: queue.lockDuration)
    job.pause = .init(since: time.now, duration: queue.lockDuration, backoff: queue.longestBackoff)
  }

  /// A wrong clock may end a lock early, which only makes its job run again.
  private func isLocked(_ job: ModelJob) -> Bool {
    guard let lock = job.lock, lock.since.clockChanges == time.now.clockChanges else { return false }
    return time.now.trueTime - lock.since.trueTime + Self.lockTolerance < lock.duration
  }

  mutating func finish(_ place: RecordPlace, in name: String, as state: ModelJob.State) {
    contents.queues[name]?.jobs[place]?.state = state
    contents.queues[name]?.jobs[place]?.lock = nil
    contents.queues[name]?.jobs[place]?.mayHaveEnded = true
  }

  mutating func reviewJobs() {
    changeJobs { [self] queue, job in
      if job.state == .open, job.deliveries >= queue.deliveryLimit, !isLocked(job) { job.state = .failing }
      let mayFail = job.state == .failing || job.state == .uncertain && job.deliveries >= queue.deliveryLimit
      if mayFail, queue.deadLetterTopic == nil { job.mayHaveEnded = true }
    }

  }

  // MARK: Verdicts

  /// Skipped is not finished, and only a queue of a user who may trim the topic lets a record go. Only a redrive
  /// finishes a dead letter.
  func mayBeFinished(_ place: RecordPlace) -> Bool {
    let queues = contents.queues.values
    let isFinished =
      self[place].wasSentBack && contents.topics[place.topic].wasRedrivenByOwner
      || !isLetter(place) && queues.contains { $0.topics[place.topic] == true && $0.jobs[place]?.mayHaveEnded == true }
    return isFinished && !queues.contains { $0.jobs[place]?.isSurelyUnfinished == true } && !awaitsRedrive(place)
      && !groups(yetToRead: place).contains { $0.grounds == nil }
  }

  private func groups(yetToRead place: RecordPlace) -> [Group] {
    contents.groups.values.filter { $0.offsets[place.topic].map { place.partition > 0 || $0 <= place.offset } == true }
  }

  /// Whether nothing keeps this record for its own sake.
  func isSurelyFinished(_ place: RecordPlace) -> Bool {
    let queues = contents.queues.values.filter { $0.topics[place.topic] != nil }
    return !queues.isEmpty && !mayHoldLetters(place.topic) && groups(yetToRead: place).isEmpty
      && queues.allSatisfy { queue in
        let state = queue.jobs[place]?.state
        return queue.topics[place.topic] == true && (state == .accepted || state == .dead)
      }
      && !mayHaveLetter(place) && !mayAwaitDeletedLetters(place.topic)
  }

  /// Returns a job that a worker who asks now must get.
  func dueJob(in name: String) -> RecordPlace? {
    guard let queue = contents.queues[name], !queue.isPaused, !areDisksShort, !isStoreFailing else { return nil }
    let unfinished = queue.jobs.filter { $0.value.mayBeUnfinished }
    return unfinished.keys.sorted().first { place in
      guard let job = unfinished[place], job.state == .open, self[place].isPresent, !mayBePaused(job),
        contents.topics[place.topic].state == .live,
        !mayBeDelayed(place, job, in: queue), !awaitsOwnTime(place, in: queue)
      else { return false }
      let others = unfinished.filter {
        $0.key != place && $0.key.topic == place.topic && $0.key.partition == place.partition
      }
      guard others.count(where: { $0.value.state != .open || mayBePaused($0.value) }) < queue.maximumLocks else {
        return false
      }
      // Delayed jobs get their first delivery in order, which matters after the clocks were set back.
      let followsDelayedJob = others.contains { other, otherJob in
        other < place && otherJob.deliveries == 0 && self[other].isPresent && mayBeDelayed(other, otherJob, in: queue)
      }
      guard !followsDelayedJob else { return false }
      if queue.hasKeyOrder, others.values.contains(where: { $0.pause?.mayHoldAllKeys == true }) { return false }
      guard queue.hasKeyOrder, let key = self[place].content.key else { return true }
      return !others.contains { other, otherJob in
        // A job whose record is gone holds its key until it would have been delivered.
        let holdsKey =
          self[other].isPresent || otherJob.state != .open || mayBePaused(otherJob) || awaitsOwnTime(other, in: queue)
        return self[other].content.key == key && holdsKey
          && (other < place || otherJob.deliveries > 0 || job.wasRedriven)
      }
    }
  }

  private func mayBeDelayed(_ place: RecordPlace, _ job: ModelJob, in queue: ModelQueue) -> Bool {
    !isOver(.init(since: self[place].latest, duration: queue.delay), for: job)
  }

  private func awaitsOwnTime(_ place: RecordPlace, in queue: ModelQueue) -> Bool {
    guard queue.hasTimeHeader || queue.hadTimeHeader, let due = self[place].content.deliverAt else { return false }
    return due > time.now.trueTime + min(.zero, time.clockError)
  }

  private func mayBePaused(_ job: ModelJob) -> Bool {
    job.pause.map { $0.backoff != nil || !isOver($0, for: job) } ?? false
  }

  /// A wait ends when the wall clock says so, or when one leader has run for its length. A lock ignores changes of the
  /// clock.
  private func isOver(_ pause: ModelJob.Pause, for job: ModelJob) -> Bool {
    let isLock = pause.backoff != nil
    let duration = pause.duration + (isLock ? Self.lockExtension : .zero)
    if isLock, job.askedAt.map({ time.hasSurelyRun(for: Self.lockExtension, since: $0) }) != true { return false }
    // After the clocks were set back, a wait may start again.
    let countsWallTime = !time.hasGoneBack && (!isLock || pause.since.clockChanges == time.now.clockChanges)
    if duration == .zero || countsWallTime && time.leastOfTrueAndWallTime(since: pause.since) >= duration {
      return true
    }
    if !isLock, time.timeAfterCorrection(since: pause.since) >= duration { return true }
    return job.askedAt.map { time.hasSurelyRun(for: duration * Self.longestWait, since: $0) } ?? false
  }
}
