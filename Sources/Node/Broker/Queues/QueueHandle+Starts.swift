import GroupProtocols
package import LogFormat
import NIOCore
import PlantedFaults
import ReplicaInterface
import ReplicatedState

/// Sets the offsets at which a queue starts.
extension QueueHandle {
  package typealias Starts = [PartitionNumber: Offset]

  /// Creates the queue if it is missing, and starts it in the partitions of these topics that it does not have yet.
  func start(in topics: [String], completion: @escaping Completion) {
    findStarts(in: topics, settings) { found in
      submit(auditing: nil, completion) { () throws(BrokerError) in
        try declaration() + [.start(missing(found.get()), isCopied: false)]
      }
    }
  }

  /// Begins anew at these offsets, in a queue without workers. It creates a missing queue, as Kafka does.
  package func reset(to starts: Starts, completion: @escaping Completion) {
    let topics = log.topics?.names(of: starts.keys).map(\.topic.rawValue) ?? []
    findStarts(in: topics, settings) { found in
      let operation = "reset queue \(name) in \(topics.joined(separator: ", "))"
      // Kafka lets every consumer with an ACL reset a share group. A queue that somebody has set up is protected from its workers.
      let isProtected = exists && settings.hasFixedTopics
      let cause: TopicAddition.Cause = isProtected ? .administration(namesDeadLetterTopic: false) : .subscription
      submit(auditing: operation, addingTopicsBy: cause, completion) { () throws(BrokerError) in
        for topic in topics { try gate.permit(.readTopic, on: topic, to: caller) }
        try queues.groups.permit(name, to: caller, right: .resetQueue)
        if isProtected { try queues.groups.permit(name, to: caller, right: .deleteGroup) }
        if isProtected, topics.contains(where: isNew(topic:)) {
          try queues.groups.permit(name, to: caller, right: .changeGroupSettings)
        }
        try requireNoWorkers()
        let bounded = withinLog(starts)
        var operations = try declaration()
        // A partition that was added to a topic of the queue has jobs to count too.
        operations.append(.start(missing(try found.get()), isCopied: false))
        return operations + discardingJobs(before: bounded) + [.start(bounded, isCopied: false)]
      }
    }
  }

  /// Counts the unfinished records that a reset passes over as dropped, or as expired if retention came first.
  private func discardingJobs(before starts: Starts) -> [QueueChange.Operation] {
    let known = coordinator.stored(name)?.partitions
    return topics.flatMap(\.partitions).compactMap { number in
      guard let end = starts[number], end > known?[number]?.start ?? Offset(0),
        let extent = log.extent(of: number, .readUncommitted)
      else { return nil }
      // A mirror's start can lie before the first record that this cluster ever had.
      let removed: QueueStep.Ending = known?[number]?.isCopied == true ? .skipped : .expired
      let steps = [
        QueueStep(Offset(0)..<extent.start, .finished(removed)), QueueStep(extent.start..<end, .finished(.dropped)),
      ]
      return .advance(number, steps.filter { !$0.offsets.isEmpty })
    }
  }

  /// As ``reset(to:completion:)``, but a queue or a partition that does not exist is an error.
  package func resetExisting(to named: [(PartitionName, Offset)], completion: @escaping Completion) {
    var starts = Starts()
    do throws(BrokerError) {
      try requireQueue()
      guard !named.isEmpty else { throw .invalid("there are no starts; name at least one partition") }
      try checkCount(named.count, of: "partitions")
      for (partition, offset) in named {
        try gate.permit(.readTopic, on: partition.topic, to: caller)
        guard let number = log.topics?.number(of: partition.index, in: partition.topic) else {
          throw queues.catalog.view.absence(of: partition.index, in: partition.topic)
        }
        starts[number] = offset
      }
    } catch { return completion(error) }
    reset(to: starts, completion: completion)
  }

  /// Moves the start to that of a mirror's source, in the partitions from which this cluster has delivered nothing. The caller
  /// checks the right to the topics.
  package func copy(_ starts: Starts, completion: @escaping Completion) {
    submit(auditing: nil, addingTopicsBy: .mirror, completion) { () throws(BrokerError) in
      let (known, queue) = (coordinator.stored(name)?.partitions, coordinator.queue(name))
      let moved = starts.filter { number, start in
        known?[number].map { $0.isCopied && $0.next != start } ?? true
          && queue?.partitions[number]?.core.lockedCount ?? 0 == 0
      }
      return moved.isEmpty ? [] : try declaration() + [.start(withinLog(moved), isCopied: true)]
    }
  }

  /// A start behind the end would skip records that do not exist yet, and one before the beginning would count records as expired.
  private func withinLog(_ starts: Starts) -> Starts {
    var bounded = Starts()
    for (number, start) in starts {
      bounded[number] = log.extent(of: number, .readUncommitted).map { min(max(start, $0.start), $0.end) }
    }
    return bounded
  }

  /// Leaves out the partitions that another request has started meanwhile.
  func missing(_ starts: Starts) -> Starts {
    let known = coordinator.stored(name)?.partitions
    return starts.filter { known?[$0.key] == nil }
  }

  /// A partition that was added to a topic of the queue starts at 0, whatever the setting says (KAFKA-20742). So the records
  /// that were removed before the first worker came count as expired.
  func findStarts(
    in topics: [String], _ settings: GroupSettings, _ next: @escaping (Result<Starts, BrokerError>) -> Void
  ) {
    var (starts, searched) = (Starts(), [Partition]())
    let known = coordinator.stored(name)?.partitions.mapValues(\.isCopied) ?? [:]
    for topic in Set(topics).sorted().compactMap(queues.catalog.lookUp) {
      let hasStarted = topic.partitions.contains { known[$0] != nil }
      // A mirror may leave out partitions whose first records were never in this cluster.
      let hasGrown = topic.partitions.contains { known[$0] == false }
      let position = hasStarted && !PlantedQueueFault.addedPartitionStartsLate.isPlanted ? .earliest : settings.start
      for number in topic.partitions where known[number] == nil {
        let partition = queues.catalog.partition(number, settings.readsCommitted ? .readCommitted : .readUncommitted)
        starts[number] = partition.extent.map { position == .latest ? $0.end : hasGrown ? Offset(0) : $0.start }
        if case .age = position { searched.append(partition) }
      }
    }
    guard case .age(let age) = settings.start else { return next(.success(starts)) }
    let time = log.environment.time.advanced(by: .zero - age)
    func searchNext() {
      while let partition = searched.popLast() {
        guard let extent = partition.extent else { continue }
        let search = TimestampSearch(partition, extent, for: time, by: caller, gate: gate) {
          false
        } completion: { found in
          do throws(BrokerError) { starts[partition.number] = try found.get()?.offset ?? extent.end } catch {
            return next(.failure(error))
          }
          // The search in an empty partition completes at once, and thousands of them would exhaust the stack.
          log.environment.eventLoop.assumeIsolated().execute { searchNext() }
        }
        return search.advance()
      }
      next(.success(starts))
    }
    searchNext()
  }
}
