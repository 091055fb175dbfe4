import Authorization
package import Broker
import GroupProtocols
import HTTPTypes
package import Hummingbird
import LogFormat
import NIOCore
import ReplicaInterface
import ServiceLifecycle

/// The HTTP API for queues: `GET /queues` lists them, and `/queues/NAME` creates, describes and deletes one. Workers post to
/// `/queues/NAME/receive` and `/queues/NAME/acknowledge`. The leader serves them all, and the broker checks the rights.
package struct QueuesAPI: Sendable {
  let broker: Broker
  let answers: HTTPAnswers

  package init(broker: Broker, answers: HTTPAnswers) { (self.broker, self.answers) = (broker, answers) }

  package func addRoutes(to router: Router<APIRequestContext>) {
    let refuse: @Sendable (HTTPResponse.Status, String) -> Response = { [answers] in answers.failure($0, $1) }
    router.serve("/queues", [.get: handler(list)], refusal: refuse)
    router.serve(
      "/queues/:queue", [.put: handler(hasBody: true, create), .get: handler(describe), .delete: handler(delete)],
      refusal: refuse)
    router.serve("/queues/:queue/jobs", [.get: handler(query: ["limit"], listJobs)], refusal: refuse)
    router.serve("/queues/:queue/pause", [.post: handler { try await setPaused(true, $0) }], refusal: refuse)
    router.serve("/queues/:queue/resume", [.post: handler { try await setPaused(false, $0) }], refusal: refuse)
    router.serve("/queues/:queue/purge", [.post: handler(purge)], refusal: refuse)
    router.serve(
      "/queues/:queue/redrive", [.post: handler(query: ["mode", "skip_refused", "max_jobs", "cursor"], redrive)],
      refusal: refuse)
    router.serve(
      "/queues/:queue/receive", [.post: handler(query: ["max_records", "wait_milliseconds", "base64"], receive)],
      refusal: refuse)
    router.serve("/queues/:queue/acknowledge", [.post: handler(hasBody: true, acknowledge)], refusal: refuse)
  }

  private struct Call {
    let request: Request
    let context: APIRequestContext
    /// Empty if the path names none.
    let queue: String
    let caller: Caller

    var query: QueueRequests.Query { QueueRequests.Query(request.uri.queryParameters.map { ($0.key, $0.value) }) }
  }

  private func handler(
    query: [String] = [], hasBody: Bool = false, _ serve: @escaping @Sendable (Call) async throws -> Response
  ) -> Router<APIRequestContext>.Handler {
    { request, context in
      await answers.respond(.topic, request, context, query: query) { caller in
        if !hasBody { try await answers.refuseBody(request, context, query: query) }
        let queue = try QueueRequests.name(inPath: context.parameters["queue"] ?? "")
        return try await serve(Call(request: request, context: context, queue: queue, caller: caller))
      }
    }
  }

  /// Runs `body` on the broker's event loop, once this node leads and the caller has the right.
  private func withQueue<Value: Sendable>(
    of call: Call, right: Right = .useGroup,
    _ body: @escaping @Sendable (QueueHandle, _ done: @escaping (Result<Value, BrokerError>) -> Void) throws -> Void
  ) async throws -> Value {
    try await broker.queues.perform(on: call.queue, right: right, for: call.caller, body)
  }

  // MARK: Administration

  private func list(_ call: Call) async throws -> Response {
    try await broker.perform { done in
      broker.queues.list(
        as: broker.longWork.request(of: call.caller),
        encode: { answers.response(.ok, ["queues": $0.map { QueueAnswers.Queue($0, withPartitions: false) }]) },
        completion: done)
    }
  }

  private func describe(_ call: Call) async throws -> Response {
    try await broker.perform { done in
      broker.queues.describe(
        call.queue, as: broker.longWork.request(of: call.caller),
        encode: { answers.response(.ok, QueueAnswers.Queue($0, withPartitions: true)) }, completion: done)
    }
  }

  private func create(_ call: Call) async throws -> Response {
    let wanted = try QueueRequests.Creation(try await answers.body(call.request, call.context))
    let isNew: Bool = try await withQueue(of: call) {
      $0.setUp(topics: wanted.topics, edits: wanted.edits, completion: $1)
    }
    return answers.response(.ok, ["is_new": isNew])
  }

  private func setPaused(_ isPaused: Bool, _ call: Call) async throws -> Response {
    let changed = answers.response(.ok, [String: String]())
    return try await withQueue(of: call, right: .changeGroupSettings) { queue, done in
      try queue.requireQueue()
      queue.configure([GroupSetting.paused.rawValue: isPaused ? "true" : nil]) {
        done($0.map { .failure($0) } ?? .success(changed))
      }
    }
  }

  private func listJobs(_ call: Call) async throws -> Response {
    let limit = try call.query.count("limit")
    let list: JobList = try await broker.perform {
      broker.queues.jobs(of: call.queue, limit: limit, for: call.caller, completion: $0)
    }
    return answers.response(.ok, json: QueueAnswers.jobs(list))
  }

  private func purge(_ call: Call) async throws -> Response {
    let dropped: UInt64 = try await withQueue(of: call, right: .deleteGroup) { $0.purge(completion: $1) }
    return answers.response(.ok, ["dropped": dropped])
  }

  private func redrive(_ call: Call) async throws -> Response {
    let query = call.query
    var request = RedriveRequest()
    request.mode = try query.value("mode", "requeue, append_missing or append", RedriveMode.init) ?? .requeue
    request.skipsRefused = try query.value("skip_refused", "true or false", Bool.init) ?? false
    request.maximumJobs = try query.count("max_jobs")
    request.cursor = try query.value("cursor", "a text") { $0 } ?? ""
    let result = try await broker.queues.redrive(call.queue, request, for: call.caller)
    return answers.response(.ok, json: QueueAnswers.redriven(result))
  }

  private func delete(_ call: Call) async throws -> Response {
    let deleted = answers.response(.ok, [String: String]())
    return try await withQueue(of: call, right: .deleteGroup) { queue, done in
      queue.delete(keepingSettings: false) { done($0.map { .failure($0) } ?? .success(deleted)) }
    }
  }

  // MARK: Workers

  private func receive(_ call: Call) async throws -> Response {
    let query = call.query
    let asBase64 = try query.value("base64", "true or false", Bool.init) ?? false
    let maximumRecords = try query.count("max_records")
    let wait = TimeAmount.milliseconds(Int64(try query.count("wait_milliseconds")))
    let loop = broker.environment.eventLoop
    let (poll, answer) = try await loop.submit {
      let promise = loop.makePromise(of: ReceivedRecords.self)
      let poll = QueuePoll(
        call.queue, of: broker.queues, maximumRecords: maximumRecords,
        wait: wait, for: call.caller
      ) { promise.completeWith($0.mapError { $0 }) }
      poll.start()
      return (NIOLoopBound(poll, eventLoop: loop), promise.futureResult)
    }.get()
    call.context.whenCallerLeaves { loop.execute { poll.value.cancel() } }
    let received = try await withTaskCancellationOrGracefulShutdownHandler {
      try await answer.get()
    } onCancelOrGracefulShutdown: {
      loop.execute { poll.value.stopWaiting() }
    }
    let json = QueueAnswers.records(received, asBase64: asBase64)
    call.context.expectAnswer(bytes: json.readableBytes, countedBy: received.memory)
    return answers.response(.ok, json: json)
  }

  private func acknowledge(_ call: Call) async throws -> Response {
    let body = try await answers.body(call.request, call.context, values: .text)
    let wanted = try QueueRequests.Acknowledgement(body, now: .now)
    if let parts = wanted.parts { return try await acknowledge(wanted.verdicts, appending: parts, call) }
    let answer: QueueAnswers.Acknowledged = try await withQueue(of: call) { queue, done in
      let milliseconds = queue.settings.lockDuration.nanoseconds / 1_000_000
      queue.acknowledge(wanted.verdicts) { result in
        let ended = result.map { $0.map { wanted.verdicts[$0].receipt.description } }
        done(ended.map { QueueAnswers.Acknowledged(endedReceipts: $0, lockMilliseconds: milliseconds) })
      }
    }
    // A worker with one record then needs only `curl --fail`.
    if wanted.isSingle, !answer.endedReceipts.isEmpty { throw BrokerError.queue(.lockEnded) }
    return answers.response(.ok, answer)
  }

  private func acknowledge(
    _ verdicts: [ReceiptVerdict], appending parts: [ConditionalAppend.Part], _ call: Call
  ) async throws -> Response {
    do {
      let offsets: [Offset] = try await withQueue(of: call) {
        $0.acknowledge(verdicts, appending: parts, completion: $1)
      }
      return answers.response(.ok, JSONAppend.Response(ConditionalAppend(parts: parts), at: offsets))
    } catch BrokerError.unexpectedEnds(let refusal) {
      return answers.response(.conflict, JSONAppend.Response(refusal))
    }
  }
}
