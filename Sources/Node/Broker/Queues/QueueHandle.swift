package import GroupProtocols
package import LogFormat
import NIOCore
import ReplicaInterface
package import ReplicatedState

/// One group at the leader, for a caller whose right to it was checked. Use it in the turn in which ``Queues`` hands it out.
package struct QueueHandle {
  let queues: Queues
  let coordinator: QueueCoordinator
  package let name: String
  let caller: Caller

  var log: any ReplicatedLog { queues.log }
  var gate: Gate { queues.gate }

  /// Whether the group is a queue, with the changes that are in flight.
  package var exists: Bool { coordinator.stored(name)?.isQueue == true }
  /// The settings, with the changes that are in flight.
  package var settings: GroupSettings { coordinator.queue(name)?.settings ?? GroupSettings() }

  /// Locks records for a worker. It checks the rights to the topics and the quotas, and creates the queue and its start offsets
  /// if they are missing, as Kafka does.
  ///
  /// - Parameter completion: runs in a later step, unless the request is cancelled.
  package func acquire(_ request: AcquireRequest, completion: @escaping (QueueDelivery) -> Void) -> QueueReceive {
    let receive = QueueReceive(
      request, of: name, by: caller, gate: gate, environment: log.environment, completion: completion)
    var (admitted, newTopics, checked) = ([PartitionNumber](), [String](), "")
    let queue = coordinator.queue(name)
    var refusals: [String: BrokerError] = [:]
    for number in request.partitions {
      do throws(BrokerError) {
        guard let topic = coordinator.name(of: number)?.topic else { throw .partitionDeleted }
        if let refusal = refusals[topic] { throw refusal }
        if topic != checked {
          try gate.permit(.readTopic, on: topic, to: caller)
          try gate.checkUsage(.consume, on: topic, by: caller)
          receive.request.maximumBytes = min(receive.request.maximumBytes, gate.readAllowance(on: topic, to: caller))
          checked = topic
        }
        if queue?.partitions[number] == nil, newTopics.last != topic,
          coordinator.stored(name)?.partitions[number] == nil
        {
          // One refused topic must not keep the others from starting.
          do throws(BrokerError) { try admit(topic: topic, by: .subscription) } catch {
            refusals[topic] = error
            throw error
          }
          newTopics.append(topic)
        }
        admitted.append(number)
      } catch { receive.delivery.errors[number] = error }
    }
    if newTopics.isEmpty {
      wait(receive, in: admitted, ifMissing: nil)
    } else {
      start(in: newTopics) { [admitted] in wait(receive, in: admitted, ifMissing: $0) }
    }
    return receive
  }

  private func wait(_ receive: QueueReceive, in numbers: [PartitionNumber], ifMissing error: BrokerError?) {
    guard receive.isWaiting else { return }
    let queue = coordinator.checkLeadership() ? coordinator.queue(name) : nil
    queue?.requestCount += 1
    let first = (queue?.requestCount ?? 0) % max(1, numbers.count)
    let partitions = (numbers[first...] + numbers[..<first]).compactMap { number in
      let partition = queue.flatMap { coordinator.partition(number, of: $0) }
      if partition == nil { receive.delivery.errors[number] = error ?? coordinator.notLeader }
      return partition
    }
    receive.delivery.lockDuration = settings.lockDuration
    receive.wait(in: partitions)
    coordinator.endTurnLater(of: receive)
  }

  /// Acknowledges records of one partition, all of them or none.
  ///
  /// - Parameters:
  ///   - verdicts: must not overlap.
  ///   - completion: gets nil once they are committed. It runs within this call if they are refused.
  package func acknowledge(
    _ verdicts: [(offsets: Range<Offset>, kind: AcknowledgementKind)], in number: PartitionNumber, by worker: WorkerID,
    completion: @escaping (BrokerError?) -> Void
  ) {
    let now = log.environment.now
    do throws(BrokerError) {
      guard let topic = coordinator.name(of: number)?.topic else { throw .partitionDeleted }
      try gate.permit(.readTopic, on: topic, to: caller)
      try noteWorked {
        verdicts.filter {
          $0.kind.finishesRecord && self.partition(number)?.core.isHeld($0.offsets, by: worker, at: now) == true
        }
        .map { (number, $0.offsets) }
      }
      guard let partition = partition(number),
        verdicts.allSatisfy({ partition.core.isHeld($0.offsets, by: worker, at: now) })
      else { throw .queue(.lockEnded) }
      for verdict in verdicts { try check(verdict.kind) }
      let transitions = verdicts.flatMap { partition.acknowledge($0.offsets, $0.kind, by: worker, at: now) }
      partition.write(transitions, completion: completion)
    } catch { completion(error) }
  }

  /// Loads the partition if no worker has asked this leader for it yet.
  func partition(_ number: PartitionNumber) -> QueuePartition? {
    coordinator.queue(name).flatMap { coordinator.partition(number, of: $0) }
  }

  func check(_ kind: AcknowledgementKind) throws(BrokerError) {
    if kind == .renew, !settings.allowsRenewal { throw .queue(.renewalDisabled) }
    if let delay = kind.delayMilliseconds, delay > GroupSetting.longestBackoffMilliseconds {
      throw .invalid(
        "a delay of \(delay) ms is too long: the limit is \(GroupSetting.longestBackoffMilliseconds), or 14 days")
    }
  }
}
