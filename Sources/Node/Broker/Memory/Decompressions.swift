package import LogFormat
package import NIOCore
package import ReplicaInterface
import ReplicatedState
import Synchronization

/// Runs the work that decompresses batches for clients. From any thread.
///
/// A few kilobytes may expand to 64 MiB and take a thread for a large part of a second. So only a few jobs run at a time, users take
/// turns, and a job returns only what it needs of the records.
package final class Decompressions: Sendable {
  /// A job that waits counts as at least so many bytes, which bounds the queue.
  private static let leastJobBytes = 2 * MemoryBudget.freeBytes
  /// A large batch is kept for this long, which a reader that keeps up needs for all its windows.
  private static let keepTime = TimeAmount.seconds(5)
  /// This holds what ordinary producers compress into one batch.
  private static let leastKeptBytes = 16 << 20
  /// A job with a larger result keeps its turn until the event loop is free to count it, so that such results do not pile up.
  private static let ordinaryResultBytes = 2 * RecordWindow.maximumBytes

  private struct Job {
    let hold: MemoryHold
    let start: @Sendable (_ hasTurn: Bool) -> Void
  }

  private struct State {
    let turns: Int
    /// The user of each turn that is taken.
    var running: [String?] = []
    var queue = FairQueue<Int>()
    var jobs: [Int: Job] = [:]
    var lastNumber = 0

    mutating func takeFreeTurn(for user: String?) -> Bool {
      guard running.count < turns else { return false }
      running.append(user)
      return true
    }
  }

  private let state: Mutex<State>
  /// Large batches that were opened last, so that they are not decompressed again for each window. The oldest is first.
  private let kept = Mutex<[(key: BatchKey, batch: DecompressedBatch)]>([])
  private let keptBytes: Int
  private let memory: ClientMemory
  private let environment: any NodeEnvironment

  init(atOnce: Int, share: MemoryShare, memory: ClientMemory, environment: any NodeEnvironment) {
    state = Mutex(State(turns: atOnce))
    keptBytes = max(share.of(RecordBatch.maximumDecompressedBytes), Self.leastKeptBytes)
    self.memory = memory
    self.environment = environment
  }

  /// Completes on the node's event loop. Fails with ``MemoryShortage`` if the job was ended while it waited.
  ///
  /// - Parameter bytes: what `work` keeps in memory until it runs.
  package func run<Value: Sendable>(
    for user: String?, holding bytes: Int, _ work: @escaping @Sendable () throws -> Value
  ) -> EventLoopFuture<Value> {
    runOpeningWindows(for: user, holding: bytes) { [self] in
      kept.withLock { trim(&$0, sparing: 0) }
      return try work()
    }
  }

  /// The same for work that calls ``window(of:from:)``, and so may find its batch among those that are kept.
  package func runOpeningWindows<Value: Sendable>(
    for user: String?, holding bytes: Int, _ work: @escaping @Sendable () throws -> Value
  ) -> EventLoopFuture<Value> {
    runOpeningWindows(for: user, holding: bytes, as: nil, resultBytes: { _ in 0 }, work)
  }

  /// - Parameters:
  ///   - ticket: lets the caller withdraw the job. It may use one ticket for its jobs one after the other.
  ///   - resultBytes: the memory of a result, which the caller counts on the event loop.
  func runOpeningWindows<Value: Sendable>(
    for user: String?, holding bytes: Int, as ticket: Int?, resultBytes: @escaping @Sendable (Value) -> Int,
    _ work: @escaping @Sendable () throws -> Value
  ) -> EventLoopFuture<Value> {
    if takeFreeTurn(for: user) { return compute(for: user, resultBytes, work) }
    let promise = environment.eventLoop.makePromise(of: Value.self)
    awaitTurn(for: user, holding: bytes, as: ticket) { hasTurn in
      guard hasTurn else { return promise.fail(MemoryShortage()) }
      self.compute(for: user, resultBytes, work).cascade(to: promise)
    }
    return promise.futureResult
  }

  private func compute<Value: Sendable>(
    for user: String?, _ resultBytes: @escaping @Sendable (Value) -> Int, _ work: @escaping @Sendable () throws -> Value
  ) -> EventLoopFuture<Value> {
    let done = environment.runComputing { () -> Result<Value, any Error> in
      let result = Result { try work() }
      if case .success(let value) = result, resultBytes(value) > Self.ordinaryResultBytes {
        self.environment.eventLoop.execute { self.endTurn(of: user) }
      } else {
        // The next job starts from the worker's thread, and does not wait for the event loop.
        self.endTurn(of: user)
      }
      return result
    }
    // A pool that has shut down runs nothing.
    done.whenFailure { _ in self.environment.eventLoop.execute { self.endTurn(of: user) } }
    return done.flatMapResult { $0 }
  }

  // MARK: Turns

  /// After true, call ``endTurn(of:)`` once.
  func takeFreeTurn(for user: String?) -> Bool { state.withLock { $0.takeFreeTurn(for: user) } }

  func makeTicket() -> Int {
    state.withLock { state in
      state.lastNumber += 1
      return state.lastNumber
    }
  }

  /// Denies a job its turn, if it still waits for one.
  func withdraw(_ ticket: Int) {
    // Not at once: the one that ends the job may be in the middle of the same connection's work.
    environment.eventLoop.execute { self.state.withLock { $0.jobs.removeValue(forKey: ticket) }?.start(false) }
  }

  /// - Parameter start: runs once, on any thread. After true, call ``endTurn(of:)`` once.
  func awaitTurn(
    for user: String?, holding bytes: Int, as ticket: Int? = nil, _ start: @escaping @Sendable (_ hasTurn: Bool) -> Void
  ) {
    let number = ticket ?? makeTicket()
    let hold = memory.makeHold { self.withdraw(number) }
    let isQueued = state.withLock { state in
      guard !state.takeFreeTurn(for: user) else { return false }
      state.jobs[number] = Job(hold: hold, start: start)
      state.queue.append(number, of: user)
      return true
    }
    if isQueued { hold.note(max(bytes, Self.leastJobBytes), for: user, madeProgress: false) } else { start(true) }
  }

  func endTurn(of user: String?) {
    let next = state.withLock { state -> Job? in
      if let index = state.running.firstIndex(of: user) { state.running.remove(at: index) }
      while let (user, number) = state.queue.removeFirst(beside: state.running) {
        guard let job = state.jobs.removeValue(forKey: number) else { continue }
        state.running.append(user)
        return job
      }
      return nil
    }
    next?.start(true)
  }

  // MARK: Windows

  /// The records of a batch from `offset` on, which has to be before its end. If it is compressed, call this
  /// within ``runOpeningWindows(for:holding:_:)``.
  package func window(of stored: StoredRecords, from offset: Offset) throws -> RecordWindow {
    guard stored.isCompressed else { return RecordWindow(try stored.open()) }
    let key = BatchKey(stored)
    if let found = kept.withLock({ $0.first { $0.key == key } }) { return try found.batch.window(from: offset) }
    kept.withLock { trim(&$0, sparing: 0) }
    let batch = try DecompressedBatch(stored)
    if batch.byteCount > RecordWindow.maximumBytes { keep(batch, as: key) }
    return try batch.window(from: offset)
  }

  /// With little memory, a batch beyond the limit stays until the next one is opened.
  private func trim(_ kept: inout [(key: BatchKey, batch: DecompressedBatch)], sparing count: Int) {
    while kept.count > count, kept.reduce(0, { $0 + $1.batch.byteCount }) > keptBytes { kept.removeFirst() }
  }

  private func keep(_ batch: DecompressedBatch, as key: BatchKey) {
    kept.withLock { kept in
      kept.removeAll { $0.key == key }
      kept.append((key, batch))
      trim(&kept, sparing: 1)
    }
    // Only the hash, so that the timer does not keep the batch.
    environment.eventLoop.scheduleTask(in: Self.keepTime) { [hash = key.hashValue] in
      self.kept.withLock { $0.removeAll { $0.key.hashValue == hash } }
    }
  }
}

/// A batch is known by all its bytes. So nobody gets records from the cache that it has not just read from the log, whatever
/// compaction or erasure have done meanwhile.
private struct BatchKey: Hashable {
  private let nextOffset: Offset
  private let bytes: ByteBuffer

  init(_ stored: StoredRecords) {
    nextOffset = stored.nextOffset
    bytes =
      switch stored {
      case .topic(let batch), .aborted(let batch): batch.buffer
      case .log(let batch): batch.buffer
      }
  }

  func hash(into hasher: inout Hasher) {
    hasher.combine(nextOffset)
    hasher.combine(bytes.readableBytes)
  }
}
