import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import PlantedFaults
import ReplicaInterface
import ReplicatedState

/// The state of a partition's passes over its retired records.
struct DeadLetterProgress {
  /// A pass goes on behind a record that the topic refuses, so that one record does not keep the others back.
  var cursor = Offset(0)
  var nextPass = NIODeadline.distantPast
  var isWriting = false
  var hasPassFailed = false
  /// The reason why retired records stay unfinished.
  var problem: String?
}

extension QueuePartition {
  private static let deadLetterRetryInterval = TimeAmount.seconds(1)

  /// Writes the next dead letters, in the entry that finishes their records.
  func sendDeadLetters() {
    guard !deadLetters.isWriting, let topic = core.settings.deadLetterTopic else { return }
    if core.retired.first(from: deadLetters.cursor) == nil { endPass() }
    guard now >= deadLetters.nextPass else { return wake(at: deadLetters.nextPass) }
    var letters: DeadLetterBatch
    do throws(BrokerError) {
      let target = try coordinator.catalog.deadLetterTopic(named: topic, forTopics: [name.topic])
      letters = DeadLetterBatch(
        to: target, from: name, queue: queue.name, copiesRecords: core.settings.copiesDeadLetters,
        limits: coordinator.log.batchLimits, time: coordinator.log.environment.time)
    } catch { return abandonPass(error) }
    guard let start = core.retired.first(from: deadLetters.cursor)?.offsets.lowerBound,
      let window = reader.window(at: start, isOpen: true, isRetry: true)
    else { return }
    var transitions = fill(&letters, from: window)
    guard let records = letters.finish() else { return wake() }
    deadLetters.isWriting = true
    let append = { [self] in
      var write = ConditionalWrite(writes: [records], expectedEnds: [:])
      let limits = coordinator.log.batchLimits
      write.extraBytes = limits.maximumRaisedBytes - limits.maximumBatchBytes
      coordinator.writer.append(write, with: [(self, transitions)]) {
        [self, letters] result in
        deadLetters.isWriting = false
        if case .failure(let failure) = result { return abandonPass(BrokerError(failure)) }
        coordinator.catalog.traffic.counters(of: records.partition)?
          .countAppended(records: Int(records.count), bytes: letters.byteCount)
      }
    }
    guard PlantedQueueFault.deadLetterInSecondEntry.isPlanted else { return append() }
    write(transitions) { _ in append() }
    transitions = []
  }

  private func fill(_ letters: inout DeadLetterBatch, from window: QueueWindow) -> [SharePartition.Transition] {
    var transitions: [SharePartition.Transition] = []
    while let range = core.retired.first(from: deadLetters.cursor),
      let (found, hasRecords) = window.layout.prefix(of: range.offsets)
    {
      let offsets = hasRecords ? found.limited(to: 1) : found
      if let item = window.items(in: offsets).first {
        do throws(BrokerError) {
          guard try letters.add(item, range.state, reason: core.reasons[item.offset]) else { break }
          transitions += core.finishRetired(offsets, as: .deadLetter)
        } catch { noteDeadLetterProblem("for offset \(item.offset), \(error)") }
      } else {
        write(core.finishRetired(offsets, as: .skipped))
      }
      deadLetters.cursor = offsets.upperBound
    }
    return transitions
  }

  private func noteDeadLetterProblem(_ cause: String) {
    if !deadLetters.hasPassFailed { deadLetters.problem = "dead letters cannot be written: \(cause)" }
    deadLetters.hasPassFailed = true
  }

  private func abandonPass(_ error: BrokerError) {
    noteDeadLetterProblem(error.description)
    endPass()
    wake(at: deadLetters.nextPass)
  }

  private func endPass() {
    deadLetters =
      deadLetters.hasPassFailed
      ? DeadLetterProgress(nextPass: now + Self.deadLetterRetryInterval, problem: deadLetters.problem)
      : DeadLetterProgress()
  }
}

extension Catalog {
  /// Throws unless the topic can take the dead letters of a queue on these topics.
  func deadLetterTopic(named name: String, forTopics sources: [String]) throws(BrokerError) -> CatalogTopic {
    func refusal(_ text: String) -> BrokerError { .queue(.invalidSetting("the dead-letter topic \"\(name)\" \(text)")) }
    let setting = TopicConfig.Name.takesDeadLetters
    guard !sources.contains(name) else { throw refusal("is also a topic of the queue: choose another one") }
    guard let topic = lookUp(name) else {
      throw refusal("does not exist: undelete it, or create it with \(setting)=true")
    }
    guard topic.settings.takesDeadLetters else {
      throw refusal("does not take dead letters: set \(setting)=true on it")
    }
    return topic
  }
}
