import Basics
import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// One request for records, from its arrival until it is answered. It runs on the log's event loop.
///
/// It waits in all its partitions, takes what they offer within one turn, and is answered when those deliveries are committed.
package final class QueueReceive {
  /// Records that are being read count as present, so a request waits up to this much longer for them, in such steps.
  private static let (readGrace, readCheckInterval) = (TimeAmount.seconds(2), TimeAmount.milliseconds(5))

  /// Its limits shrink with each part that is taken.
  var request: AcquireRequest
  var delivery = QueueDelivery()
  /// It gets the bytes of each part that is taken.
  var onTake: ((Int) -> Void)?
  /// Tells whether the worker has memory for its first part, which has at most so many bytes.
  var mayTake: ((Int) -> Bool)?
  private let queue: String
  private let caller: Caller
  private let gate: Gate
  private let environment: any NodeEnvironment
  private let deadline: NIODeadline
  /// nil once the request is answered or cancelled.
  private var completion: ((QueueDelivery) -> Void)?
  private var partitions: [QueuePartition] = []
  private var taken: [(source: QueuePartition, part: QueueDelivery.Part)] = []
  private var uncommitted = 0
  private var timer: LoopTimer?
  private(set) var isWaiting = true

  init(
    _ request: AcquireRequest, of queue: String, by caller: Caller, gate: Gate, environment: any NodeEnvironment,
    completion: @escaping (QueueDelivery) -> Void
  ) {
    (self.request, self.queue, self.caller, self.gate, self.environment) = (request, queue, caller, gate, environment)
    self.completion = completion
    deadline = environment.now + request.wait
  }

  var wantsRecords: Bool { isWaiting && !request.demand.isMet }
  var hasRecords: Bool { !taken.isEmpty }

  /// Call it when the client has left. The completion does not run, and records that were not sent do not count as delivered.
  package func cancel() {
    guard completion.take() != nil else { return }
    for (source, part) in taken { source.withdraw(part.ranges, from: request.demand.worker) }
    taken = []
    stopWaiting()
  }

  /// Answers without waiting for further records.
  package func stopWaiting() {
    guard isWaiting else { return }
    isWaiting = false
    timer.take()?.cancel()
    for partition in partitions { partition.waiterLeft() }
    partitions = []
    answerIfCommitted()
  }

  func wait(in partitions: [QueuePartition]) {
    self.partitions = partitions
    for partition in partitions { partition.add(self) }
  }

  /// Bounds the answer before its first records are taken. Kafka gives each member its own partitions, so as many members as there
  /// are partitions keep their part while they are busy.
  ///
  /// - Parameter waiting: the workers that still wait in the partition, with this one.
  func settleAllowance(in source: QueuePartition, waiting: Int) {
    guard !hasRecords else { return }
    let busy = max(0, min(source.queue.members.count, partitions.count) - source.waiterCount)
    let available = waiting + busy > 1 ? partitions.reduce(0) { $0 + $1.availableCount } : 0
    request.demand.share(available, among: waiting + busy, source.core.settings)
  }

  /// Checks the rights again, because the caller may have lost them while it waited.
  func mayRead(_ source: QueuePartition) -> Bool {
    do throws(BrokerError) {
      do throws(BrokerError) { try gate.permitAgain(.useGroup, on: queue, to: caller) } catch {
        throw .coordinator(.groupDenied(error))
      }
      try gate.permitAgain(.readTopic, on: source.name.topic, to: caller)
    } catch { delivery.errors[source.number] = error }
    return delivery.errors[source.number] == nil
  }

  func hasMemory(for bytes: Int, from source: QueuePartition) -> Bool {
    if hasRecords || mayTake?(bytes) != false { return true }
    delivery.errors[source.number] = .memory(MemoryShortage())
    return false
  }

  /// - Returns: the completion for the write of the delivery.
  func take(_ part: QueueDelivery.Part, from source: QueuePartition) -> (BrokerError?) -> Void {
    taken.append((source, part))
    request.maximumBytes -= part.byteCount
    onTake?(part.byteCount)
    uncommitted += 1
    return { [self] error in
      uncommitted -= 1
      // The partition was loaded anew, which is no error for a worker that has nothing yet.
      if case .queue(.lockEnded)? = error {} else { delivery.errors[source.number] = error }
      if error != nil { taken.removeAll { $0.source === source } }
      answerIfCommitted()
    }
  }

  /// Call it at the end of the turn in which the request began to wait, or got records or an error.
  func endTurn() {
    guard isWaiting else { return }
    if hasRecords || !delivery.errors.isEmpty || !wantsRecords { return stopWaiting() }
    if timer == nil { checkDeadline() }
  }

  private func checkDeadline() {
    let now = environment.now
    guard now < deadline || now < deadline + Self.readGrace && partitions.contains(where: \.isBusy) else {
      for partition in partitions { delivery.errors[partition.number] = partition.obstacle }
      return stopWaiting()
    }
    let delay = now < deadline ? deadline - now : Self.readCheckInterval
    timer = environment.eventLoop.startTimer(in: delay) { [self] in checkDeadline() }
  }

  private func answerIfCommitted() {
    guard !isWaiting, uncommitted == 0, let completion = completion.take() else { return }
    var answer = delivery
    for (source, part) in taken {
      let meter = ReadMeter(
        gate: gate, topic: part.name.topic, caller: caller, counters: source.reader.partition.counters)
      answer.throttle = max(answer.throttle, meter.charge(records: part.recordCount, bytes: part.byteCount))
      answer.lockDuration = source.core.settings.lockDuration
      answer.parts.append(part)
    }
    taken = []
    if !answer.errors.isEmpty { answer.errors = answer.errors.mapValues { gate.tailor($0, to: caller) } }
    completion(answer)
  }
}
