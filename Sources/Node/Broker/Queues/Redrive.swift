import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

extension Queues {
  /// Sends some of a queue's dead letters back. If it fails after it has made progress, it returns that, and the next step fails.
  package func redrive(_ name: String, _ request: RedriveRequest, for caller: Caller) async throws -> RedriveResult {
    try await Redrive(queues: self, name: name, request: request, caller: caller).step()
  }
}

/// One step of a redrive. It works with its caller's rights on a second queue, on the dead-letter topic, which keeps the progress.
struct Redrive: Sendable {
  /// The letters of a leader that has died are locked for this long.
  static let lockMilliseconds: Int64 = 10_000
  /// So many letters are locked at a time, and can share an entry.
  private static let batchSize = 500
  /// A step waits this long for letters that another one has locked.
  private static let wait = TimeAmount.milliseconds(500)

  let queues: Queues
  let name: String
  let request: RedriveRequest
  let caller: Caller

  func withProgress<Value: Sendable>(
    _ body: @escaping @Sendable (QueueHandle, @escaping (Result<Value, BrokerError>) -> Void) throws -> Void
  ) async throws -> Value {
    try await queues.perform(on: GroupSettings.redriveQueue(of: name), for: caller, body)
  }

  fileprivate func step() async throws -> RedriveResult {
    let given = try RedriveCursor(request.cursor)
    try await createProgress()
    let cursor: RedriveCursor = try await withProgress { $1(.success($0.completing(given))) }
    let letters: [ReceivedRecords.Item] = try await withProgress { queue, done in
      guard queue.unfinishedCount(before: cursor) > 0 else { return done(.success([])) }
      let count = request.maximumJobs == 0 ? Self.batchSize : min(request.maximumJobs, Self.batchSize)
      _ = try queue.receive(maximumRecords: count, wait: Self.wait, before: cursor.ends) { done($0.map(\.items)) }
    }
    var sender = RedriveSender(redrive: self)
    var failure: (any Error)?
    do { try await sender.send(letters) } catch { failure = error }
    // This only saves the wait for the locks, so a failure does not matter, and neither do letters that were accepted.
    let rest = letters.map { ReceiptVerdict($0.receipt, .postpone(delayMilliseconds: 0)) }
    if !rest.isEmpty { _ = try? await withProgress { $0.acknowledge(rest, completion: $1) } }
    var result = sender.result
    if let failure, !result.hasProgress { throw failure }
    result.cursor = cursor.description
    // If the leader has changed, the caller must still learn what was sent, and ask again.
    result.remaining = (try? await withProgress { $1(.success($0.unfinishedCount(before: cursor))) }) ?? 1
    return result
  }

  private func createProgress() async throws {
    let topic: String = try await queues.perform(on: name, for: caller) { queue, done in
      try queue.requireQueue()
      let advice = "queue \(name) has no dead-letter topic: 'logctl queues alter --dead-letter-topic' sets one"
      done(queue.settings.deadLetterTopic.map { .success($0) } ?? .failure(.invalid(advice)))
    }
    let settings: [GroupSetting: String?] = [
      .owner: GroupSettings.redriveOwner, .start: "earliest", .backoff: "0", .deliveryLimit: "\(Int16.max)",
      .lockDuration: "\(Self.lockMilliseconds)",
    ]
    try await withProgress { (queue, done: @escaping (Result<Void, BrokerError>) -> Void) in
      let isSetUp = queue.exists && queue.settings[.owner] == GroupSettings.redriveOwner
      if queue.exists, !isSetUp, !queue.isUnusedCopy(on: topic) {
        throw BrokerError.invalid(
          "queue \(queue.name) was not made by a redrive, which needs the name for its progress")
      }
      try queue.gate.permit(.readTopic, on: topic, to: caller)
      guard !isSetUp || queue.isNew(topic: topic) || queue.canAuthorize(in: topic) else {
        return done(.success(()))
      }
      let edits = Dictionary(uniqueKeysWithValues: settings.map { ($0.key.rawValue, $0.value) })
      queue.create(topics: [topic], edits: edits) { done($0.map { .failure($0) } ?? .success(())) }
    }
  }
}

extension QueueHandle {
  /// Whether a mirror has made this queue on the topic alone, and nobody has used it since. A mirror copies the progress of
  /// the source's redrives without the settings that mark it.
  fileprivate func isUnusedCopy(on topic: String) -> Bool {
    settings[.owner].isEmpty && topics.map(\.name.rawValue) == [topic]
      && coordinator.stored(name)?.partitions.values.allSatisfy(\.isCopied) == true
  }

  /// Gives the cursor an end in each partition that the caller may read, and in no other.
  fileprivate func completing(_ given: RedriveCursor) -> RedriveCursor {
    var cursor = given
    cursor.ends = [:]
    for number in (try? readableTopics())?.flatMap(\.partitions) ?? [] {
      cursor.ends[number] = log.extent(of: number, .readCommitted).map { min($0.end, given.ends[number] ?? $0.end) }
    }
    return cursor
  }

  fileprivate func unfinishedCount(before cursor: RedriveCursor) -> Int {
    cursor.ends.reduce(0) { count, end in
      let progress = coordinator.stored(name)?.partitions[end.key] ?? QueueProgress(start: Offset(0))
      let new = (min(progress.next, end.value)..<end.value).length
      return progress.unfinished.reduce(count + new) { $0 + $1.offsets.clamped(to: Offset(0)..<end.value).length }
    }
  }
}
