import Authorization
import Basics
import Broker
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Transport

/// Reads several partitions of a topic for one stream, in turn, and only when it is asked. It holds one read at most, however many
/// partitions there are. Use it on the broker's event loop.
final class TopicTail {
  enum Step: Sendable {
    /// - Parameter slot: of the partition, in the stream's position.
    case batches([StoredRecords], slot: Int, ReadMeter)
    /// The topic has these new partitions, which are read from now on.
    case added([(index: Int, next: Offset)])
    /// Nothing came for ``idleInterval``.
    case idle
    /// Only for a stream that does not follow.
    case caughtUp
  }

  /// Well below the minute after which common proxies give up a silent answer. It is also how soon a silent stream notices a
  /// withdrawn right, new partitions, and a client that has left.
  static let idleInterval = TimeAmount.seconds(5)
  /// The size limit of one read, so that a partition with a long backlog does not keep the others waiting.
  private static let readBytes = 128 << 10

  private struct Reader {
    let index: Int
    let session: ReadSession
    var next: Offset
  }

  private let broker: Broker
  private let name: String
  private let id: TopicID
  private let request: StreamRequest
  private let caller: Caller
  /// It is closed if the memory of a read is needed: the stream may be waiting for it to take more.
  private let channel: any Channel
  private var readers: [Reader] = []
  /// The reader that is asked first.
  private var turn = 0
  /// Whether that one has begun to read. The others then have to wait.
  private var isReading = false
  /// The reader whose batches the stream was given last.
  private var served: Int?
  private var promise: EventLoopPromise<Step>?
  private var idleTimer: LoopTimer?
  /// While the caller's limits hold the stream back.
  private var pause: LoopTimer?
  private var isStopped = false

  private var loop: any EventLoop { broker.environment.eventLoop }

  /// The caller has to be permitted to consume the topic.
  init(
    _ topic: CatalogTopic, from position: StreamPosition, _ request: StreamRequest, for caller: Caller,
    on channel: any Channel, _ broker: Broker
  ) throws(BrokerError) {
    (self.broker, self.request, self.caller) = (broker, request, caller)
    self.channel = channel
    (name, id) = (topic.name.rawValue, topic.listedID)
    for (index, next) in position.partitions {
      try add(broker.catalog.partition(try topic.number(at: index)), at: index, from: next)
    }
  }

  private func add(_ partition: Partition, at index: Int, from next: Offset) throws(BrokerError) {
    let session = try ReadSession(partition, of: name, atEnd: .tail, for: caller, gate: broker.gate) { [channel] in
      channel.closeAtOnce()
    }
    readers.append(Reader(index: index, session: session, next: next))
  }

  /// - Parameter wait: until more is read, as the caller's limits require.
  func next(after wait: TimeAmount) -> EventLoopFuture<Step> {
    if let slot = served.take() { readers[slot].session.releaseBatches() }
    let promise = loop.makePromise(of: Step.self)
    self.promise = promise
    if wait > .zero {
      pause = loop.startTimer(in: wait) {
        self.pause = nil
        self.advance()
      }
    }
    advance()
    if self.promise != nil {
      idleTimer = loop.startTimer(in: Self.idleInterval) { self.complete(.success(.idle)) }
    }
    return promise.futureResult
  }

  /// Decompresses one of the batches of the last step. nil: there is no memory for that; see ``ReadSession``.
  func window(of batch: StoredRecords, from offset: Offset, slot: Int) -> EventLoopFuture<RecordWindow?> {
    readers[slot].session.window(of: batch, from: offset)
  }

  /// Counts events that were made of the batches of the last step. nil: there is no memory for them.
  func admitEvents(bytes: Int, slot: Int) -> MemoryHold? { readers[slot].session.admitAnswer(bytes: bytes) }

  /// The stream has dropped the records of the last step from that offset on, so they are read again.
  func rewind(_ slot: Int, to offset: Offset) { readers[slot].next = offset }

  /// The client is taking the events that the last step waits behind.
  func noteProgress() {
    if let served { readers[served].session.noteProgress() }
  }

  /// Ends all waits. The step that is asked for, now or later, says that the node shuts down.
  func stop() {
    isStopped = true
    pause.take()?.cancel()
    for reader in readers { reader.session.close() }
    advance()
  }

  private func advance() {
    guard promise != nil else { return }
    do {
      if let step = try step() { complete(.success(step)) }
    } catch { complete(.failure(error)) }
  }

  private func complete(_ result: Result<Step, any Error>) {
    idleTimer.take()?.cancel()
    promise.take()?.completeWith(result)
  }

  /// nil: a session or a timer will wake us.
  private func step() throws -> Step? {
    if isStopped { throw BrokerError.unconfirmed(.shuttingDown) }
    try broker.gate.permitAgain(.readTopic, on: name, to: caller)
    guard pause == nil else { return nil }
    if let added = try addNewPartitions() { return added }
    for slot in readers.indices.lazy.map({ [turn, count = readers.count] in (turn + $0) % count }) {
      if let step = try poll(slot) { return step }
      if isReading { return nil }
    }
    return request.follows ? nil : .caughtUp
  }

  private func poll(_ slot: Int) throws -> Step? {
    let reader = readers[slot]
    guard !reader.session.isPending else { return nil }
    let isAtEnd = reader.session.partition.extent?.end == reader.next
    // Not at once: a session may wake us before it returns.
    let outcome = reader.session.poll(from: reader.next, maximumBytes: Self.readBytes) { [self] in
      loop.assumeIsolated().execute { self.advance() }
    }
    isReading = outcome == nil && !isAtEnd
    if isReading { turn = slot }
    switch outcome {
    case nil, .timedOut: return nil
    case .failed(.outOfRange(let offset, let extent)): throw Refusal(offset, outside: extent, of: reader.index)
    case .failed(let error): throw error
    case .batches(let batches):
      readers[slot].next = batches.reduce(reader.next) { max($0, $1.nextOffset) }
      served = slot
      turn = (slot + 1) % readers.count
      return .batches(batches, slot: slot, reader.session.meter)
    }
  }

  private func addNewPartitions() throws -> Step? {
    guard request.partitions == nil, let topic = broker.catalog.lookUp(name), topic.listedID == id,
      topic.partitions.count > readers.count
    else { return nil }
    let known = readers.count
    for index in try request.indices(among: topic.partitions.count).dropFirst(known) {
      let partition = broker.catalog.partition(try topic.number(at: index))
      try add(partition, at: index, from: partition.extent?.start ?? Offset(0))
    }
    return .added(readers[known...].map { ($0.index, $0.next) })
  }
}
