import Archive
import CommitLog
import CoreMetrics
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Synchronization

/// The shell of ``ChunkCache``: repeats a read once the chunks that it lacked are loaded. No thread waits for the network.
final class RemoteReads: Sendable {
  /// After this a reader is told to try again. The load goes on, and fills the cache for its next attempt.
  private static let timeout = TimeAmount.seconds(10)
  /// The pause before a read that was turned away is repeated.
  private static let busyPause = TimeAmount.milliseconds(50)

  private struct State {
    var waiters: [RemoteChunk: [EventLoopPromise<Void>]] = [:]
    var faults = RemoteFaults()
    /// nil unless ``run(with:)`` runs.
    var wakeUp: AsyncStream<Void>.Continuation?
  }

  private let merged: MergedFiles
  private let environment: any NodeEnvironment
  private let state = Mutex(State())
  private let requests = Counter(label: "proglog_remote_requests_total")
  private let loaded = Counter(label: "proglog_remote_read_bytes_total")
  private let failures = Counter(label: "proglog_remote_failures_total")
  private let held = Gauge(label: "proglog_remote_cache_bytes")

  init(_ merged: MergedFiles, environment: any NodeEnvironment) {
    (self.merged, self.environment) = (merged, environment)
  }

  func withFaults<Result: Sendable>(_ body: (inout RemoteFaults) -> Result) -> Result {
    state.withLock { body(&$0.faults) }
  }

  // MARK: Readers

  /// Runs `work` on a thread that may block on the disk. Call it on the event loop.
  ///
  /// - Parameter waits: false: fails with ``RemoteMiss`` if a load is needed.
  func read<Value: Sendable>(
    waits: Bool, until deadline: NIODeadline? = nil, _ work: @escaping @Sendable () throws -> Value
  ) -> EventLoopFuture<Value> {
    environment.runBlocking(work).flatMapError { [self] error in
      let loop = environment.eventLoop
      guard case LogError.needsChunks(let chunks) = error else { return loop.makeFailedFuture(error) }
      let deadline = deadline ?? environment.now + Self.timeout
      do throws(LogError) {
        let finished = try load(chunks, until: deadline)
        guard waits else { return loop.makeFailedFuture(RemoteMiss(finished: finished)) }
        return finished.flatMap { self.read(waits: true, until: deadline, work) }
      } catch { return loop.makeFailedFuture(error) }
    }
  }

  /// From the thread of a read.
  func readAhead(_ partition: PartitionNumber, from offset: Offset, readBytes: Int) {
    guard merged.isStored(offset, of: partition), withFaults({ !$0.isStalled }) else { return }
    let now = environment.now
    let window = merged.withChunks { $0.window(for: partition, readBytes: readBytes, at: now) }
    let chunks = merged.chunks(of: partition, from: offset, bytes: window)
    guard !chunks.isEmpty, let wakeUp = state.withLock({ $0.wakeUp }) else { return }
    merged.withChunks { $0.readAhead(chunks, at: now) }
    wakeUp.yield()
  }

  /// The result succeeds when the chunks have been loaded or have failed, and at the deadline.
  private func load(_ chunks: [RemoteChunk], until deadline: NIODeadline) throws(LogError) -> EventLoopFuture<Void> {
    let (loop, now) = (environment.eventLoop, environment.now)
    // Under this lock no load finishes, so none is missed.
    let waiter: Result<EventLoopPromise<Void>?, LogError> = state.withLock { state in
      guard let wakeUp = state.wakeUp else { return .failure(.remoteUnavailable(why: "this node has no archive open")) }
      switch merged.withChunks({ $0.demand(chunks, at: now) }) {
      case .failed(let chunk, let why, let isDamage):
        if isDamage, state.faults.findings.faults[chunk.file] == nil, let folder = merged.folder(of: chunk.file) {
          state.faults.findings.faults[chunk.file] = ObjectFault(
            key: folder.url(of: chunk.file), damage: "a reader has found wrong bytes", position: chunk.range.lowerBound)
        }
        return .failure(.remoteUnavailable(why: why))
      case .busy:
        return now < deadline ? .success(nil) : .failure(.remoteUnavailable(why: "too many readers are waiting for it"))
      case .wait(let missing):
        wakeUp.yield()
        guard now < deadline, missing.isEmpty || !state.faults.isStalled else {
          return .failure(.remoteUnavailable(why: RemoteFaults.stall))
        }
        let promise = loop.makePromise(of: Void.self)
        if let last = missing.last {
          state.waiters[last, default: []].append(promise)
        } else {
          loop.execute { promise.succeed() }
        }
        return .success(promise)
      }
    }
    guard let promise = try waiter.get() else { return loop.scheduleTask(in: Self.busyPause) {}.futureResult }
    let timer = loop.scheduleTask(deadline: deadline) { [self] in
      withFaults { $0.isStalled = true }
      promise.succeed()
    }
    return promise.futureResult.always { _ in timer.cancel() }
  }

  // MARK: Loads

  /// Until the task is cancelled.
  func run(with files: RemoteFiles) async {
    let (events, wakeUp) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    state.withLock { $0.wakeUp = wakeUp }
    await withDiscardingTaskGroup { tasks in
      for await _ in events {
        for chunk in merged.withChunks({ $0.nextLoads() }) {
          tasks.addTask {
            await self.request(chunk, from: files)
            wakeUp.yield()
          }
        }
      }
    }
    let waiters = state.withLock { state in
      defer { (state.waiters, state.wakeUp) = ([:], nil) }
      return state.waiters
    }
    for promise in waiters.values.joined() { promise.succeed() }
  }

  private func request(_ chunk: RemoteChunk, from files: RemoteFiles) async {
    var result = Result<ByteBuffer, any Error>.failure(LogError.elsewhere(why: "a merge has replaced their file"))
    if let folder = merged.folder(of: chunk.file) {
      requests.increment()
      do {
        result = .success(try await files.read(chunk, in: folder))
        loaded.increment(by: chunk.range.count)
      } catch {
        result = .failure(error)
        failures.increment()
      }
      withFaults { [result] in $0.note(result.map { _ in }, of: chunk.file) }
    }
    let waiters = state.withLock { [result] state in
      merged.withChunks { cache in
        cache.finish(chunk, with: result, at: environment.now)
        held.record(cache.heldBytes)
      }
      return state.waiters.removeValue(forKey: chunk) ?? []
    }
    for promise in waiters { promise.succeed() }
  }
}
