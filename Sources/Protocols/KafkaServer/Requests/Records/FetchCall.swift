import Authorization
import Basics
import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Reads for one Fetch request until ``FetchPlan`` has enough.
///
/// In a ``FetchSession`` it has only the active partitions, and takes on others as they change.
final class FetchCall {
  /// A read of the disk counts as at least so many bytes until it has ended: a batch of the default size.
  private static let leastReadBytes = 1 << 20

  /// A node that lags tells no waiter of new records, so a consumer that stays there asks again after this time.
  private static let waitWhileLagging = TimeAmount.milliseconds(100)

  /// A request with more partitions lets other work run between its steps, and reads or watches at most so many in each.
  static let partitionsPerStep = 4000

  struct Source {
    var offset: Offset
    var maximumBytes: Int
    /// nil with a failure.
    var partition: Partition?
    var failure: KafkaFailure?
    var isThrottled = false
    /// It has no further records, and `waiter` will tell when that changes. A request with many partitions is woken by each entry,
    /// and then skips the watched ones.
    fileprivate var isWatched = false
    fileprivate var waiter: ReadWaiter?

    init(offset: Offset, maximumBytes: Int) { (self.offset, self.maximumBytes) = (offset, maximumBytes) }

    fileprivate var planned: FetchPlan<StoredSpan>.Partition {
      var planned = FetchPlan<StoredSpan>.Partition(from: offset, maximumBytes: maximumBytes)
      planned.isDone = partition == nil || isThrottled
      return planned
    }
  }

  private enum State {
    case reading
    /// This lasts until the first waiter runs. One entry may wake several, and only one of them may go on.
    case awaitingRecords
    case awaitingMemory
    /// The memory for the next read was waited for, and is reserved.
    case grantedMemory
  }

  /// Its partitions are those of `sources` and `plan`, in the same order.
  private(set) var request: FetchRequest
  let turn: FetchSession.Turn?
  /// Why the log has given up on the session's quiet partitions.
  private var sessionFailure: KafkaFailure?
  private(set) var sources: [Source]
  private(set) var plan: FetchPlan<StoredSpan>
  let handlers: KafkaHandlers
  let call: KafkaCall
  private var state = State.reading
  /// For records, for the leader or for the disk: entries may have been committed since the caller's rights were checked.
  private var hasWaited = false
  /// The converted records that are sent instead of the stored batches of some partitions.
  private(set) var converted: [Int: ByteBuffer] = [:]
  private let reader: BacklogReader
  private lazy var backlog = BacklogRequest(of: reader) { [weak self] in self?.resume($0) }
  private var timer: LoopTimer?
  private var staysAtLaggingNode = false
  /// Counts the batches until the answer is the connection's to count. It is made for the first read.
  private var hold: MemoryHold?
  private var isAdvancing = false
  private var advancesAgain = false
  /// The reads since other work could last run.
  private var readCount = 0

  init(
    _ request: FetchRequest, _ sources: [Source], _ turn: FetchSession.Turn?, handlers: KafkaHandlers, _ call: KafkaCall
  ) {
    self.request = request
    self.sources = sources
    self.turn = turn
    self.handlers = handlers
    self.call = call
    reader = call.session.backlogReader ?? handlers.broker.backlogReaders.value.makeReader()
    call.session.backlogReader = reader
    let maximumBytes = handlers.allowance(for: request.topics, in: request, call)
    plan = FetchPlan(
      sources.map(\.planned), limits: .init(minimumBytes: Int(request.minimumBytes), maximumBytes: maximumBytes),
      answersAtOnce: request.maximumWaitMilliseconds <= 0 || sources.contains { $0.failure != nil },
      expectsMore: turn?.current?.state.hasMore ?? false)
  }

  func start() {
    checkOffsets { [self] in
      guard !call.isEnded else { return }
      call.onEnd = { self.stopWaiting() }
      call.onDrain = { self.expire() }
      turn?.current?.onChange = { [self] reason in
        if let reason, !stays(despite: reason) { sessionFailure = KafkaFailure(reason) }
        wake()
      }
      if call.isDraining { plan.expire() }
      if request.maximumWaitMilliseconds > 0 {
        timer = call.eventLoop.startTimer(
          in: .milliseconds(Int64(request.maximumWaitMilliseconds))
        ) { self.expire() }
      }
      if isWide { later { self.advance() } } else { advance() }
    }
  }

  var gaps: FetchGaps { FetchGaps(version: call.header.version) }

  private var isWide: Bool { max(sources.count, request.topics.count) > Self.partitionsPerStep }

  private func later(_ step: @escaping () -> Void) {
    hasWaited = true
    readCount = 0
    call.later { if !self.call.isEnded { step() } }
  }

  // MARK: Answers without records

  /// The partitions that it can read.
  var partitions: [ReaderPlacement.Key] {
    let keys = request.topics.flatMap { topic in
      topic.partitions.map { ReaderPlacement.Key(topic: FetchedTopic(topic), index: $0.index) }
    }
    return zip(keys, sources).filter { $1.failure == nil }.map(\.0)
  }

  /// The client is to read from another server (KIP-392).
  func send(to broker: Int32, only moved: Set<ReaderPlacement.Key>? = nil) {
    takeAllPartitions()
    if !answerIfRefused() { call.answer(FetchRequest.self, response(preferring: broker, for: moved)) }
  }

  func answerEmpty(adding results: [FetchRequest.TopicResult] = []) {
    guard !answerIfRefused() else { return }
    var response = response()
    response.topics += results
    call.answer(FetchRequest.self, response)
  }

  func refuseAll(_ failure: KafkaFailure) {
    takeAllPartitions()
    for index in sources.indices { refuse(index, failure) }
    answerEmpty()
  }

  // MARK: Sessions

  func takeAllPartitions() {
    turn?.current?.activateAll()
    takeActivePartitions()
  }

  /// Adds the session's partitions that have changed since the request began.
  private func takeActivePartitions() {
    guard var topics = turn?.current?.takeActive(), !topics.isEmpty else { return }
    if call.fetchesByTopicID { handlers.name(&topics) }
    let added = topics.flatMap {
      handlers.sources(of: $0, in: request, call, unconfirmed: handlers.doubtOfLaterRefusals)
    }
    request.topics += topics
    sources += added
    plan.append(added.map(\.planned), maximumBytes: handlers.allowance(for: topics, in: request, call))
    for index in sources.indices.suffix(added.count) {
      if let sessionFailure { refuse(index, sessionFailure) }
      if sources[index].failure != nil { plan.fail(index) }
    }
  }

  /// - Returns: whether the request has lost its session, which ends this call's work.
  private func answerIfRefused() -> Bool {
    guard let error = turn?.refusal else { return false }
    hold = nil
    if let full = turn?.session.translator?.request {
      // The client knows of no session, so its request begins again without one.
      handlers.fetch(full, call)
    } else {
      call.answer(FetchRequest.self, .with { $0.error = error })
    }
    return true
  }

  // MARK: Offsets

  /// A client whose offset is out of range forgets it, so a client that may only be ahead of this node is not told so.
  private func checkOffsets(_ next: @escaping () -> Void) {
    let areInRange = sources.allSatisfy { source in
      source.partition?.offsets.map { $0.start <= source.offset && source.offset <= $0.end } ?? false
    }
    if areInRange { return next() }
    // An offset before the start may be one of a new topic with the same name.
    let isOutside = sources.contains { source in
      source.partition?.offsets.map { source.offset < $0.start || source.offset > $0.end } ?? false
    }
    guard isOutside, let partition = sources.lazy.compactMap(\.partition).first else {
      refuseWrongOffsets()
      return next()
    }
    hasWaited = true
    partition.confirmEnd { result in
      switch result {
      case .success: self.refuseWrongOffsets()
      case .failure(let error):
        for index in self.sources.indices { self.refuse(index, KafkaFailure(error)) }
      }
      next()
    }
  }

  private func refuseWrongOffsets() {
    for index in sources.indices where sources[index].partition != nil { refuseWrongOffset(index) }
  }

  private func refuseWrongOffset(_ index: Int) {
    guard let extent = sources[index].partition?.offsets else {
      return refuse(index, KafkaFailure(handlers.doubtOfLaterRefusals ?? .partitionDeleted))
    }
    let offset = plan.partitions[index].next
    guard offset < extent.start || offset > extent.end else { return }
    refuse(index, KafkaFailure(.offsetOutOfRange, "offset \(offset) is not in \(extent.start) to \(extent.end)"))
  }

  private func refuse(_ index: Int, _ failure: KafkaFailure) {
    guard sources[index].failure == nil else { return }
    stopWatching(index)
    sources[index].failure = failure
    sources[index].partition = nil
    plan.fail(index)
  }

  // MARK: Reading

  /// A read that was begun ahead ends at once and leads here again. A request that names its partition thousands of times would
  /// overflow the stack if that recursed.
  private func advance() {
    advancesAgain = true
    guard !exchange(&isAdvancing, with: true) else { return }
    while exchange(&advancesAgain, with: false) { followPlan() }
    isAdvancing = false
  }

  private func followPlan() {
    guard !call.isEnded else { return }
    guard turn?.refusal == nil else { return answer() }
    takeActivePartitions()
    while !call.isEnded {
      let step = plan.next { [sources] index, next in
        !sources[index].isWatched && sources[index].partition?.extent?.contains(next) == true
      }
      switch step {
      case .answer: return isWide ? later { self.answer() } : answer()
      case .wait(let open):
        state = .reading
        hold?.note(plan.bytes, for: call.caller.user, madeProgress: false)
        guard !call.isEnded else { return }
        let indexes = open.filter { !sources[$0].isWatched }
        // Waiting is pointless where the topic or the requested records were deleted in the meantime.
        let lost = indexes.filter { index in
          sources[index].partition?.extent.map { plan.partitions[index].next < $0.start } ?? true
        }
        if lost.isEmpty { return wait(for: indexes[...]) }
        for index in lost where plan.partitions[index].batches.isEmpty { refuseWrongOffset(index) }
        for index in lost { plan.fail(index) }
      case .read(let index, let maximumBytes):
        readCount += 1
        guard readCount <= Self.partitionsPerStep else { return later { self.advance() } }
        guard let partition = sources[index].partition else { preconditionFailure("partition \(index) cannot be read") }
        let next = plan.partitions[index].next
        let cached = partition.readCached(from: next, maximumBytes: maximumBytes)
        if cached == nil, isOverdue {
          plan.postpone(index)
          plan.expire()
          continue
        }
        if cached == nil, backlog.postponeIfBusy(partition, index: index, at: next) {
          plan.postpone(index)
          continue
        }
        // The disk gives a whole batch however little is asked for.
        let bytes =
          cached?.reduce(0) { $0 + $1.byteCount } ?? max(maximumBytes, Self.leastReadBytes) + backlog.extraBytes
        guard reserve(bytes) else { return plan.bytes > 0 ? answer() : waitForMemory(bytes) }
        if let cached {
          add(cached.map(StoredSpan.batch))
          continue
        }
        hasWaited = true
        plan.postpone(index)
        let wanted = BacklogReader.Position(partition, at: next, maximumBytes: maximumBytes)
        return backlog.read(wanted, index: index, space: plan.space, following: unread) { outcome in
          switch outcome {
          case .batches(let batches):
            self.plan.resume(index)
            self.add(self.gaps.splitting(batches).prefix(reaching: maximumBytes))
          case .postponed: break
          case .failed(let error): self.refuse(index, KafkaFailure(.storageError, "\(error)"))
          }
          self.advance()
        }
      }
    }
  }

  private func unread(_ index: Int) -> BacklogReader.Position? {
    guard index < sources.count, !sources[index].isWatched, let partition = sources[index].partition,
      let bytes = plan.bytesToRead(of: index)
    else { return nil }
    return BacklogReader.Position(
      partition, at: plan.partitions[index].next, maximumBytes: min(bytes, Self.leastReadBytes))
  }

  private var isOverdue: Bool {
    plan.isOverdue(
      after: handlers.environment.now - call.began, maximumWait: .milliseconds(Int64(request.maximumWaitMilliseconds)))
  }

  private func add(_ batches: [StoredSpan]) {
    let gaps = gaps
    plan.add(batches.map { ($0, gaps.bytes(of: $0), $0.nextOffset) })
  }

  private func readAhead() {
    reader.readAhead(afterRequestAt: call.began, partitions: sources.indices) { index in
      !plan.partitions[index].batches.isEmpty
    } position: { index in
      guard !sources[index].isThrottled, let partition = sources[index].partition else { return nil }
      return BacklogReader.Position(
        partition, at: plan.partitions[index].next, maximumBytes: min(sources[index].maximumBytes, FetchSize.usualBytes)
      )
    }
  }

  // MARK: Memory

  /// false: so many more bytes do not fit into the memory of the user.
  private func reserve(_ bytes: Int) -> Bool {
    let hold = hold ?? makeHold()
    self.hold = hold
    guard state == .grantedMemory else { return hold.reserve(plan.bytes + bytes, for: call.caller.user) }
    state = .reading
    hold.note(plan.bytes + bytes, for: call.caller.user, madeProgress: true)
    return true
  }

  private func makeHold() -> MemoryHold {
    let end = NIOLoopBound(
      { [weak self] in
        guard let self, !call.isEnded else { return }
        stopWaiting()
        handlers.report(
          "its user's clients hold too much memory, and this Fetch has waited longest", "memory", call.address)
        call.finish(.init(closes: true))
      }, eventLoop: call.eventLoop)
    return handlers.broker.gate.memory.makeHold { end.eventLoop.execute { end.value() } }
  }

  /// If the request's time is over first, the answer has no records, and the client asks again.
  private func waitForMemory(_ bytes: Int) {
    state = .awaitingMemory
    hasWaited = true
    hold?.wait(for: bytes, of: call.caller.user, on: call.eventLoop) { [self] isGranted in
      guard state == .awaitingMemory else { return }
      state = isGranted ? .grantedMemory : .reading
      if isGranted { advance() } else { answer() }
    }
  }

  // MARK: Waiting

  private func resume(_ indexes: [Int]) {
    for index in indexes { plan.resume(index) }
    wake()
  }

  private func wait(for indexes: ArraySlice<Int>) {
    state = .awaitingRecords
    hasWaited = true
    // One that is there already wakes it at once, and the others are not asked.
    for index in indexes.prefix(Self.partitionsPerStep) where state == .awaitingRecords && !sources[index].isWatched {
      guard let partition = sources[index].partition else { continue }
      sources[index].isWatched = true
      let waiter = partition.whenReadable(
        plan.partitions[index].next,
        orElse: { [self] reason in
          guard !stays(despite: reason) else { return }
          refuse(index, KafkaFailure(reason))
          wake()
        },
        { [self] in
          sources[index].isWatched = false
          wake()
        })
      sources[index].waiter = waiter
    }
    guard state == .awaitingRecords, indexes.count > Self.partitionsPerStep else { return }
    later { if self.state == .awaitingRecords { self.wait(for: indexes.dropFirst(Self.partitionsPerStep)) } }
  }

  /// Shortens the wait of a consumer that the log would send away, but that is better off here than at the leader.
  private func stays(despite reason: EndUnconfirmed) -> Bool {
    guard case .behind = reason else { return false }
    if staysAtLaggingNode { return true }
    guard handlers.consumerMoves.value.guests.isBetterOffHere(call.session.number, at: handlers.environment.now) else {
      return false
    }
    staysAtLaggingNode = true
    timer?.cancel()
    timer = call.eventLoop.startTimer(in: Self.waitWhileLagging) {
      for index in self.sources.indices { self.stopWatching(index) }
      self.expire()
    }
    return true
  }

  private func wake() {
    guard state == .awaitingRecords else { return }
    state = .reading
    // Not within the call that the log makes: it goes on with what it does first.
    call.eventLoop.assumeIsolated().execute { self.advance() }
  }

  private func expire() {
    plan.expire()
    if state == .awaitingMemory { answer() } else { wake() }
  }

  private func stopWatching(_ index: Int) {
    guard sources[index].isWatched, let waiter = sources[index].waiter else { return }
    sources[index].isWatched = false
    sources[index].partition?.cancel(waiter)
  }

  private func stopWaiting() {
    for index in sources.indices { stopWatching(index) }
    turn?.current?.onChange = nil
    if exchange(&state, with: .reading) == .awaitingMemory { hold?.release() }
    timer?.cancel()
    timer = nil
  }

  // MARK: Answering

  /// A consumer that learns of a new leader asks where the old epoch ended. If a Fetch from before then still brought it newer records,
  /// librdkafka would find itself beyond that end, take the log for truncated, and read them again.
  private func refuseOldEpochs() {
    let term = handlers.leaderWatch.value.term
    // No leader has epoch 0, so a client that says 0 keeps no epochs, like one that says -1.
    for (index, wanted) in request.topics.lazy.flatMap(\.partitions).enumerated()
    where wanted.leaderEpoch > 0 && wanted.leaderEpoch < term {
      refuse(index, KafkaFailure(.fencedLeaderEpoch, "the leader has changed"))
    }
  }

  /// Another partition of a session may end the wait before these have been looked at again.
  private func refuseDeletedTopics() {
    guard hasWaited, turn != nil else { return }
    for index in sources.indices where plan.partitions[index].batches.isEmpty {
      if let partition = sources[index].partition, partition.offsets == nil { refuseWrongOffset(index) }
    }
  }

  /// The caller may have lost a right while the request waited.
  private func refuseWithdrawnRights() {
    guard hasWaited, handlers.broker.gate.hasAccessRules else { return }
    var first = 0
    for topic in request.topics {
      let indexes = first..<first + topic.partitions.count
      first = indexes.upperBound
      guard indexes.contains(where: { !plan.partitions[$0].batches.isEmpty }) else { continue }
      do throws(BrokerError) {
        try handlers.broker.gate.permitAgain(.readTopic, on: topic.name, to: call.caller)
      } catch {
        for index in indexes { refuse(index, KafkaFailure(handlers.doubtOfLaterRefusals ?? error)) }
      }
    }
  }

  private func answer() {
    stopWaiting()
    if hasWaited {
      do throws(KafkaHandlers.Refusal) { try handlers.checkLogin(of: call.session) } catch {
        handlers.report(error.reason, error.label, call.address)
        return call.finish(.init(closes: true))
      }
      // The client logs in again before its next request, and gets the records then.
      if call.session.login?.hasExpired(at: handlers.environment.now) == true { plan.discardBatches() }
    }
    turn?.current?.review(term: handlers.leaderWatch.value.term)
    takeActivePartitions()
    refuseDeletedTopics()
    refuseOldEpochs()
    refuseWithdrawnRights()
    readAhead()
    convert { [self] in
      guard !call.isEnded, !answerIfRefused() else { return }
      var (response, pause, rest) = (response(), Pause?.none, plan.partitions[...])
      for topic in request.topics {
        let bytes = rest.prefix(topic.partitions.count).reduce(0) { $0 + $1.bytes }
        rest = rest.dropFirst(topic.partitions.count)
        let wait = handlers.broker.gate.count(.consume, bytes: bytes, on: topic.name, to: call.caller)
        // Clients sleep for the time that they are told, even if the quota is raised. One that is still in debt then gets no records.
        pause.extend(to: Pause(min(wait, UsageMeter.longestWait), to: .consume, topic: topic.name, by: call.caller))
      }
      for index in sources.indices { sources[index].partition?.countDelivered(plan.partitions[index].batches) }
      handlers.noteServed(plan.bytes, to: call)
      response.throttleMilliseconds = pause?.milliseconds ?? 0
      if isWide { later { [response, pause] in self.send(response, pause) } } else { send(response, pause) }
    }
  }

  private func send(_ response: FetchRequest.Response, _ pause: Pause?) {
    hold = nil
    call.answer(FetchRequest.self, response, pause: pause)
  }

  /// Some batches are stored in another format, and old clients read a third. That is written on a thread that may take its time.
  private func convert(_ next: @escaping () -> Void) {
    let isOld = call.header.version < FetchRequest.firstVersionWithBatches
    let jobs = sources.indices.filter { index in
      plan.partitions[index].batches.first.map { isOld || $0.batch?.needsConversion == true } ?? false
    }
    .map { (index: $0, batches: plan.partitions[$0].batches.batches, offset: sources[$0].offset) }
    guard !jobs.isEmpty else { return next() }
    hold?.note(plan.bytes + Self.leastReadBytes, for: call.caller.user, madeProgress: true)
    handlers.broker.gate.decompressions.run(for: call.caller.user, holding: plan.bytes) {
      var capacity = FetchSize.usualBytes
      return try jobs.map {
        ($0.index, try $0.batches.converted(from: $0.offset, toMessages: isOld, capacity: &capacity))
      }
    }.assumeIsolated().whenComplete { [self] result in
      switch result {
      case .success(let bytes): converted = Dictionary(uniqueKeysWithValues: bytes)
      case .failure(let error): for job in jobs { refuse(job.index, KafkaFailure(.storageError, "\(error)")) }
      }
      next()
    }
  }
}
