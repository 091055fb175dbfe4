/// The promises of docs/reference/queues.md about dead letters and their redrive.
extension RetentionModel {
  /// Takes in the records that the server has appended to a partition, which must be dead letters or requested copies.
  mutating func adopt(
    _ seen: [Int: RecordContent], before end: Int, in topic: Int, partition: Int
  ) throws(RetentionFinding) {
    let known = contents.topics[topic].partitions[partition].count
    guard known <= end else {
      let what = "\(contents.topics[topic].name)/\(partition) ends at \(end), and had \(known) records"
      throw RetentionFinding("an acknowledged write is kept", what)
    }
    for offset in known..<end {
      let place = append(seen[offset] ?? RecordContent(), to: topic, partition: partition)
      if seen[offset] == nil {
        adoptUnseen(place)
      } else if let origin = self[place].content.origin {
        adoptLetter(place, from: origin)
      } else {
        try adoptCopy(place)
      }
    }
  }

  /// A letter has come and gone between two looks, and may have been that of any failing job.
  private mutating func adoptUnseen(_ letter: RecordPlace) {
    if contents.topics[letter.topic].rules.compacts { self[letter].goneAt = time.now }
    for (name, queue) in contents.queues {
      for (place, job) in queue.jobs where job.state == .failing { finish(place, in: name, as: .uncertain) }
    }
  }

  private mutating func adoptLetter(_ letter: RecordPlace, from origin: RecordContent.Origin) {
    let topic = topic(named: origin.topic) ?? contents.topics.lastIndex { $0.name == origin.topic }
    guard let topic else { return }
    let place = RecordPlace(topic: topic, partition: origin.partition, offset: origin.offset)
    guard let state = contents.queues[origin.queue]?.jobs[place]?.state else { return }
    self[letter].job = place
    // A job that has not failed stays due, so a letter cannot hide its loss.
    if state == .failing || state == .uncertain { finish(place, in: origin.queue, as: .dead) }
    tally["a job becomes a dead letter", default: 0] += 1
  }

  private mutating func adoptCopy(_ copy: RecordPlace) throws(RetentionFinding) {
    let content = self[copy].content
    let sent = appendingQueue.map(letters)?.filter {
      self[$0].content.key == content.key && self[$0].content.value == content.value
    }
    guard let sent, !sent.isEmpty else {
      throw RetentionFinding("a redrive appends only on request", "nobody has produced \(describe(copy))")
    }
    for letter in sent { self[letter].wasSentBack = true }
  }

  private func letters(of name: String) -> [RecordPlace] {
    topics(.live).filter { contents.topics[$0].wasRedriven }.flatMap(places).filter {
      self[$0].content.origin?.queue == name
    }
  }

  /// A letter becomes an ordinary record once its topic takes no letters, and its queue no longer names that topic.
  func isLetter(_ place: RecordPlace) -> Bool {
    guard let origin = self[place].content.origin else { return false }
    let topic = contents.topics[place.topic]
    return topic.rules.takesDeadLetters || contents.queues[origin.queue]?.deadLetterTopic == topic.name
  }

  /// The server goes by the topic, and so may keep ordinary records that lie among letters.
  func mayHoldLetters(_ index: Int) -> Bool {
    let topic = contents.topics[index]
    return topic.rules.takesDeadLetters || topic.wasRedriven
      || contents.queues.values.contains {
        $0.deadLetterTopic == topic.name || $0.formerDeadLetterTopics.contains(topic.name)
      }
  }

  /// Whether a job has a letter that its queue's next redrive would send back, which needs the record.
  func awaitsRedrive(_ place: RecordPlace) -> Bool {
    contents.queues.contains { name, queue in
      guard queue.jobs[place]?.state == .dead, let topic = queue.deadLetterTopic.flatMap(topic(named:)) else {
        return false
      }
      return contents.topics[topic].partitions.joined().contains {
        $0.job == place && $0.content.origin?.queue == name && $0.isPresent && $0.grounds == nil && !$0.hasMetRedrive
      }
    }
  }

  /// The server notices that a letter is gone when its partition's start moves, which compaction need not do.
  func mayHaveLetter(_ place: RecordPlace) -> Bool {
    contents.topics.contains { topic in
      topic.state != .purged
        && topic.partitions.joined().contains { $0.job == place && ($0.isPresent || topic.wasCompacted) }
    }
  }

  /// Whether a topic has had dead letters, and a dead-letter topic is deleted but may come back. Its letters cannot be read
  /// meanwhile, so the server cannot tell which jobs they need.
  func mayAwaitDeletedLetters(_ topic: Int) -> Bool {
    topics(.deleted).contains { contents.topics[$0].rules.takesDeadLetters }
      && contents.topics.contains { $0.partitions.joined().contains { $0.job?.topic == topic } }
  }

  /// Notes a redrive. The copies that it has appended are found at the next look.
  ///
  /// - Parameter isComplete: whether it has ended without an error.
  mutating func redrive(_ name: String, requeues: Bool, appends: Bool, isComplete: Bool, mayTrim: Bool) {
    guard let topic = contents.queues[name]?.deadLetterTopic.flatMap(topic(named:)) else { return }
    contents.topics[topic].wasRedriven = true
    if mayTrim { contents.topics[topic].wasRedrivenByOwner = true }
    appendingQueue = appends ? name : nil
    for letter in letters(of: name) {
      let isFirst = !exchange(&self[letter].hasMetRedrive, with: true)
      let isCertain = isComplete && isFirst && letter.topic == topic && self[letter].grounds == nil
      if requeues { sendBack(letter, to: name, isCertain: isCertain) }
    }
  }

  private mutating func sendBack(_ letter: RecordPlace, to name: String, isCertain: Bool) {
    let content = self[letter].content
    guard let origin = content.origin, let source = topic(named: origin.topic) else { return }
    let place = RecordPlace(topic: source, partition: origin.partition, offset: origin.offset)
    guard let job = contents.queues[name]?.jobs[place], self[place].isPresent else { return }
    let isOwnJob = self[letter].job == place
    let hasWrongTimes = self[place].hasOddTimestamp || time.now.clockChanges > 0
    let isDoubtful = content.value == nil && (!isOwnJob || content.key == nil && source > letter.topic && hasWrongTimes)
    guard isOwnJob || isDoubtful || content.value == self[place].content.value else { return }
    if isDoubtful, isCertain { count(.letterWithoutCopy) }
    self[letter].wasSentBack = true
    guard !job.mayBeUnfinished || job.state == .failing else { return }
    let mustRun = isCertain && !isDoubtful && job.state == .dead
    contents.queues[name]?.jobs[place] = ModelJob(
      state: mustRun ? .open : .uncertain, mayHaveEnded: !mustRun, wasRedriven: true)
    if mustRun { tally["a dead letter goes back", default: 0] += 1 }
  }
}
