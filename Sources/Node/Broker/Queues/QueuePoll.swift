import Basics
import GroupProtocols
import LogFormat
package import NIOCore
import ReplicaInterface
import ReplicatedState

/// One receive of gRPC or HTTP. It runs on the log's event loop.
///
/// It waits for its caller's quota and memory before it locks records. Reads delay their answers instead, but here that would use up
/// the locks, and could turn the records of a throttled worker into dead letters.
package final class QueuePoll {
  package typealias Completion = (Result<ReceivedRecords, BrokerError>) -> Void

  private let queues: Queues
  private let name: String
  private let maximumRecords: Int
  private var deadline: NIODeadline
  private let caller: Caller
  /// nil once the request is answered.
  private var completion: Completion?
  private var lockDuration = TimeAmount.zero
  private var timer: LoopTimer?
  private var hold: MemoryHold?
  private var receive: QueueReceive?
  /// The size of the records that the worker had no memory for.
  private var missingBytes: Int?

  /// - Parameter completion: runs once, perhaps within ``start()``.
  package init(
    _ name: String, of queues: Queues, maximumRecords: Int, wait: TimeAmount, for caller: Caller,
    completion: @escaping Completion
  ) {
    (self.name, self.queues, self.maximumRecords, self.caller) = (name, queues, maximumRecords, caller)
    self.completion = completion
    deadline = queues.log.environment.now + min(max(wait, .zero), QueueHandle.longestWait)
  }

  private var loop: any EventLoop { queues.log.environment.eventLoop }

  package func start() {
    open { [self] queue throws(BrokerError) in
      let debt = try queue.admitWorker()
      guard debt > .zero else { return try lockRecords(queue) }
      timer = loop.startTimer(in: debt) { [self] in open(lockRecords) }
    }
  }

  /// Answers with the records that it has, because the server shuts down.
  package func stopWaiting() {
    deadline = queues.log.environment.now
    if let receive { receive.stopWaiting() } else { cancel() }
  }

  /// Answers without records, because the client has left. Those that it has do not count as delivered.
  package func cancel() { finish(.success(ReceivedRecords(items: [], lockDuration: lockDuration))) }

  /// A handle is good for one turn, so each wait is followed by this.
  private func open(_ next: @escaping (QueueHandle) throws(BrokerError) -> Void) {
    queues.open(name, for: caller) { [self] opened in
      guard completion != nil else { return }
      do throws(BrokerError) {
        let queue = try opened.get()
        lockDuration = queue.settings.lockDuration
        try next(queue)
      } catch { finish(.failure(error)) }
    }
  }

  private func makeHold() -> MemoryHold {
    let end = NIOLoopBound<() -> Void>(
      { [weak self] in self?.finish(.failure(.memory(MemoryShortage()))) }, eventLoop: loop)
    return queues.gate.memory.makeHold { end.eventLoop.execute { end.value() } }
  }

  /// Thousands of idle workers must not use up the budget, so a worker asks for memory only when records are offered to it.
  /// Once it has had to wait for memory, it takes the records that are there, or gives the memory back.
  private func lockRecords(_ queue: QueueHandle) throws(BrokerError) {
    let isGranted = missingBytes.take() != nil
    if !isGranted { hold = makeHold() }
    let wait = isGranted ? .zero : max(.zero, deadline - queues.log.environment.now)
    receive = try queue.receive(maximumRecords: maximumRecords, wait: wait) { [self] in
      proceed(with: $0, wasGranted: isGranted)
    }
    receive?.mayTake = { [weak self] in isGranted || self?.hasMemory(for: $0) == true }
    var held = 0
    receive?.onTake = { [weak self] bytes in
      guard let self else { return }
      held += bytes
      hold?.note(held, for: caller.user, madeProgress: true)
    }
  }

  private func hasMemory(for bytes: Int) -> Bool {
    // The worker may get none of the records after all.
    defer { hold?.release() }
    if hold?.reserve(bytes, for: caller.user) == true { return true }
    missingBytes = bytes
    return false
  }

  private func proceed(with result: Result<ReceivedRecords, BrokerError>, wasGranted: Bool) {
    receive = nil
    if case .failure(.memory) = result, let missingBytes {
      hold?.wait(for: missingBytes, of: caller.user, on: loop) { [self] isGranted in
        if isGranted { open(lockRecords) } else { finish(result) }
      }
    } else if case .success(let received) = result, received.items.isEmpty, wasGranted,
      queues.log.environment.now < deadline
    {
      hold = nil
      open(lockRecords)
    } else {
      finish(result)
    }
  }

  private func finish(_ result: Result<ReceivedRecords, BrokerError>) {
    guard let completion = completion.take() else { return }
    timer.take()?.cancel()
    receive.take()?.cancel()
    let hold = hold.take()
    guard case .success(var received) = result, !received.items.isEmpty else {
      hold?.release()
      return completion(result)
    }
    received.memory = hold
    completion(.success(received))
  }
}

extension QueueHandle {
  /// Throws if the caller is too far over a limit of any of its topics. Otherwise a receive would fail or not by which has records.
  ///
  /// - Returns: the time until the caller's earlier reads are within its quota.
  fileprivate func admitWorker() throws(BrokerError) -> TimeAmount {
    var debt = TimeAmount.zero
    for topic in try readableTopics().map(\.name.rawValue) {
      try gate.checkUsage(.consume, on: topic, by: caller)
      debt = max(debt, gate.count(.consume, bytes: 0, on: topic, to: caller))
    }
    return debt
  }
}
