import Authorization
import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Serves one ShareFetch or ShareAcknowledge. It acknowledges and acquires in one turn, so that both share an entry of the log, and
/// answers when both are committed.
final class ShareCall {
  /// Share consumers ask again without a backoff, so a refusal that will be repeated takes this long, if the request may wait.
  private static let refusalDelay = TimeAmount.milliseconds(100)

  private let request: ShareFetchRequest
  private let handlers: KafkaHandlers
  private let call: KafkaCall
  private var answer = ShareAnswer()
  /// The acknowledgements and the fetch that are under way, and one more until all of them have begun.
  private var openSteps = 1
  private var fetch: (receive: QueueReceive, session: ShareSession)?
  /// Counts the expected records until the answer is the connection's to count.
  private var hold: MemoryHold?
  private var pause: Pause?
  /// Whether the request got nothing, for a reason that the client cannot remove by asking again.
  private var isRefused = false
  private var isDraining = false
  /// Partitions come by topic, so this saves most lookups.
  private var lastTopic: (id: KafkaID, found: CatalogTopic?)?

  init(_ request: ShareFetchRequest, handlers: KafkaHandlers, _ call: KafkaCall) {
    (self.request, self.handlers, self.call) = (request, handlers, call)
  }

  private var broker: Broker { handlers.broker }
  private var deadline: NIODeadline { call.began + .milliseconds(Int64(max(0, request.maximumWaitMilliseconds))) }

  func start() {
    call.onEnd = { self.cancelFetch() }
    call.onDrain = { [self] in
      isDraining = true
      fetch?.receive.stopWaiting()
    }
    guard let group = request.group else { return refuse(KafkaFailure(.invalidRequest, "the group ID is null")) }
    broker.queues.open(group, for: call.caller) { [self] opened in
      guard !call.isEnded else { return }
      do throws(KafkaFailure) { try serve(opened.mapError { KafkaFailure(ofShare: $0) }) } catch { refuse(error) }
    }
  }

  private func serve(_ queue: Result<QueueHandle, KafkaFailure>) throws(KafkaFailure) {
    if case .failure(let failure) = queue, failure.code != .notLeaderOrFollower { throw failure }
    try request.check(isFetch: call.isShareFetch)
    let session = try handlers.shareSessions.value.admit(request, call)
    if case .success(let queue) = queue { note(lockDuration: queue.settings.lockDuration) }
    for topic in request.topics {
      for named in topic.partitions {
        acknowledge(named.acknowledgements, in: SharedPartition(topic: topic.id, index: named.index), queue, session)
      }
    }
    if request.sessionEpoch == ShareFetchRequest.closingEpoch {
      handlers.shareSessions.value.close(session)
    } else if call.isShareFetch, !request.renews {
      switch queue {
      case .success(let queue): acquire(from: queue, session)
      case .failure(let failure): for partition in session.state.partitions { answer.failFetch(in: partition, failure) }
      }
    }
    endStep()
  }

  private func note(lockDuration: TimeAmount) {
    answer.head.lockMilliseconds = Int32(clamping: lockDuration.nanoseconds / 1_000_000)
  }

  private func topic(_ id: KafkaID) -> CatalogTopic? {
    if lastTopic?.id != id {
      lastTopic = (id, broker.catalog.name(of: TopicID(id)).flatMap { broker.catalog.lookUp($0.rawValue) })
    }
    return lastTopic?.found
  }

  private func number(of partition: SharedPartition) throws(KafkaFailure) -> PartitionNumber {
    guard let topic = topic(partition.topic) else { throw KafkaFailure(.unknownTopicID, "no topic has this ID") }
    if topic.partitions.indices.contains(Int(partition.index)) { return topic.partitions[Int(partition.index)] }
    // The catalog has the error, which is a denial for a caller that may not read the topic.
    return try handlers.partition(partition.index, of: topic.name.rawValue, for: .readTopic, call).number
  }

  // MARK: Acknowledging

  private func acknowledge(
    _ batches: [ShareFetchRequest.AcknowledgementBatch], in partition: SharedPartition,
    _ queue: Result<QueueHandle, KafkaFailure>, _ session: ShareSession
  ) {
    answer.include(partition)
    guard !batches.isEmpty else { return }
    do throws(KafkaFailure) {
      let (queue, number) = (try queue.get(), try number(of: partition))
      let verdicts = try batches.verdicts(renews: request.renews)
      openSteps += 1
      queue.acknowledge(verdicts, in: number, by: session.worker) { [self] error in
        if let error {
          answer.failAcknowledgement(in: partition, KafkaFailure(ofShare: broker.gate.tailor(error, to: call.caller)))
          fetch?.receive.stopWaiting()
        }
        endStep()
      }
    } catch { answer.failAcknowledgement(in: partition, error) }
  }

  // MARK: Acquiring

  private func acquire(from queue: QueueHandle, _ session: ShareSession) {
    var (numbers, partitions) = ([PartitionNumber](), [PartitionNumber: SharedPartition]())
    for partition in session.state.partitions {
      do throws(KafkaFailure) {
        let number = try number(of: partition)
        numbers.append(number)
        partitions[number] = partition
      } catch { answer.failFetch(in: partition, error) }
    }
    guard !numbers.isEmpty, !isDraining else { return }
    guard reserve(session.lastAnswerBytes) else { return isRefused = true }
    let demand = SharePartition.Demand(
      worker: session.worker, maximumRecords: request.maximumBytes == 0 ? 0 : Int(request.maximumRecords),
      completesBatch: !request.limitsRecords)
    let wanted = AcquireRequest(
      demand, partitions: numbers, maximumBytes: Int(max(1, request.maximumBytes)), wait: wait)
    openSteps += 1
    let receive = queue.acquire(wanted) { [self, partitions] delivery in
      (fetch, session.cancelFetch) = (nil, nil)
      take(delivery, of: partitions)
      session.lastAnswerBytes = answer.recordBytes
      endStep()
    }
    fetch = (receive, session)
    session.cancelFetch = { self.cancelFetch() }
  }

  /// The client learns of an error at once, and gets no records that arrive after its token has expired.
  private var wait: TimeAmount {
    guard !answer.hasFailedAcknowledgement, !answer.hasFailedFetch else { return .zero }
    return max(.zero, min(deadline, call.session.login?.expiry ?? deadline) - handlers.environment.now)
  }

  /// A user without memory acquires nothing. Its connections would be closed for their answers, and those deliveries would count.
  private func reserve(_ bytes: Int) -> Bool {
    guard bytes > 0 else { return true }
    let end = NIOLoopBound({ [weak self] () -> Void in self?.cancelFetch() }, eventLoop: call.eventLoop)
    hold = broker.gate.memory.makeHold { end.eventLoop.execute { end.value() } }
    return hold?.reserve(bytes, for: call.caller.user) == true
  }

  private func cancelFetch() {
    guard let (receive, session) = fetch.take() else { return }
    (session.cancelFetch, hold) = (nil, nil)
    receive.cancel()
    // An answer begins the connection's next request, which must not find the sessions in the middle of a change.
    call.eventLoop.assumeIsolated().execute { self.endStep() }
  }

  private func take(_ delivery: QueueDelivery, of partitions: [PartitionNumber: SharedPartition]) {
    for (number, error) in delivery.errors.sorted(by: { $0.key < $1.key }) {
      guard let partition = partitions[number] else { continue }
      switch error {
      case .overLimit(.rate):
        isRefused = true
        if let name = topic(partition.topic)?.name { throttle(on: name.rawValue) }
      // A partition has no code for these. The client's next request is served, or refused as a whole.
      case .memory, .coordinator(.groupDenied): isRefused = true
      default: answer.failFetch(in: partition, KafkaFailure(ofShare: error))
      }
    }
    for part in delivery.parts {
      if let partition = partitions[part.partition] { answer.deliver(part, in: partition) }
      if delivery.throttle > .zero { throttle(on: part.name.topic) }
    }
    if !delivery.parts.isEmpty { note(lockDuration: delivery.lockDuration) }
  }

  /// A pause also holds up the acknowledgements, so it leaves half of the lock. A client that stays in debt gets no records.
  private func throttle(on topic: String) {
    let longest = min(UsageMeter.longestWait, .milliseconds(Int64(answer.head.lockMilliseconds / 2)))
    let owed = broker.gate.count(.consume, bytes: 0, on: topic, to: call.caller)
    pause.extend(to: Pause(min(owed, longest), to: .consume, topic: topic, by: call.caller))
  }

  // MARK: Answering

  private func refuse(_ failure: KafkaFailure) {
    answer.head.refuse(failure)
    isRefused = failure.code != .shareSessionNotFound && failure.code != .invalidShareSessionEpoch
    // Clients retry this one without a word.
    if failure.code == .shareSessionLimitReached { handlers.report(failure.message, "memory", call.address) }
    endStep()
  }

  private func endStep() {
    openSteps -= 1
    guard openSteps == 0, !call.isEnded else { return }
    hold = nil
    guard isRefused || answer.hasFailedFetch, answer.recordBytes == 0, !answer.hasFailedAcknowledgement, !isDraining
    else { return send() }
    let isLedElsewhere = broker.termAsLeader == nil && handlers.leaderWatch.value.contact == .led
    let delay = min(deadline, call.began + Self.refusalDelay) - handlers.environment.now
    guard delay > .zero, !(answer.needsLeader && isLedElsewhere) else { return send() }
    call.eventLoop.assumeIsolated().scheduleTask(in: delay) { self.send() }
  }

  private func send() {
    // The user may have been removed while the request waited.
    do throws(KafkaHandlers.Refusal) { try handlers.checkLogin(of: call.session) } catch {
      handlers.report(error.reason, error.label, call.address)
      return call.finish(.init(closes: true))
    }
    if answer.needsLeader { answer.nameLeader(of: handlers.cluster(for: call)) }
    guard call.isShareFetch else { return call.answer(ShareAcknowledgeRequest.self, answer.acknowledgeResponse) }
    answer.head.throttleMilliseconds = pause?.milliseconds ?? 0
    call.answer(ShareFetchRequest.self, answer.fetchResponse, pause: pause)
  }
}
