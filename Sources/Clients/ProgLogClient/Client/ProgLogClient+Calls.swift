import GRPCCore
import ProgLogAPI
import Synchronization

extension ProgLogClient {
  /// Calls a server, and again, there or elsewhere, while the failures pass and the time lasts.
  ///
  /// - Parameters:
  ///   - requested: the offset asked for.
  ///   - appends: how many records it appends; 0 for another change, and nil if the caller need not learn of a lost answer.
  ///   - isRepeatable: if not, an attempt that may have had an effect is the last, and so each has all the time that is left.
  ///   - wait: the time for which the server may hold the call, beyond the timeout. Unless it is nil, an attempt is only given up
  ///     for another server.
  ///   - isTimed: if not, an attempt has no timeout, and `call` must notice a silent server itself.
  ///   - onLostAnswer: runs after each failed attempt that may have had an effect.
  /// - Throws: ``ProgLogError``, or `CancellationError`.
  func routed<Result: Sendable>(
    _ route: ServerDirectory.Route, requested: UInt64? = nil, appends records: Int? = nil, isRepeatable: Bool = true,
    wait: Duration? = nil, isTimed: Bool = true, onLostAnswer: () -> Void = {},
    _ call: @escaping @Sendable (Node, CallOptions) async throws -> Result
  ) async throws -> Result {
    let timeout = self.configuration.timeout + (wait ?? .zero)
    var attempts = CallAttempts(
      backOff: self.configuration.backOff, timeout: timeout,
      attemptTimeout: isRepeatable && wait == nil ? self.configuration.attemptTimeout : timeout, start: .now)
    var last: CallFailure?
    while true {
      let node: Node
      do {
        node = try await self.cluster.node(
          for: route, since: attempts.start, until: attempts.end,
          group: isRepeatable ? 0 : ConnectionPool.Target.unrepeatableGroup)
      } catch let error as ProgLogError {
        let isAboutLastAttempt = attempts.isUncertain && records != nil && !error.isOfUnexpectedCluster
        throw attempts.outcome(isAboutLastAttempt ? last?.error ?? error : error, appending: records)
      }
      let time = attempts.timeLeft(at: .now)
      let began = node.link.mark()
      let patience = route == .leader ? 1 : attempts.patience
      do {
        return try await self.attempt(at: node, requested: requested, timeout: time) {
          let tracker = CallTracker.current
          let isLeavable: @Sendable () -> Bool = { isRepeatable || tracker?.wasOpened == false }
          return try await self.cluster.unlessHung(
            node, route, timeout: isTimed ? time : nil, patience: patience, mayLeave: isLeavable
          ) {
            if isRepeatable { return try await call(node, self.callOptions) }
            return try await node.link.keepingOpen { try await call(node, self.callOptions) }
          }
        }
      } catch let failure as CallFailure {
        attempts.excuse(node.link.transit(since: began))
        let canGoOn = self.cluster.failed(node, failure.kind)
        if failure.leavesOutcomeUnknown, !isRepeatable { throw failure.error.ofAppend(records: records ?? 0) }
        if failure.leavesOutcomeUnknown { onLostAnswer() }
        last = failure
        guard let pause = attempts.pause(after: failure, canGoOn: canGoOn, at: .now) else {
          // A change without records can be repeated, and its callers go by the last attempt's error.
          throw attempts.outcome(self.lastError(failure), appending: records == 0 ? nil : records)
        }
        try await Task.sleep(for: pause)
      }
    }
  }

  /// A stream of records that gets on from server to server.
  ///
  /// - Parameters:
  ///   - source: of the records.
  ///   - next: the offset that it goes on with.
  ///   - follows: whether the stream waits at the log's end.
  ///   - group: of the connections.
  ///   - call: given how long it may wait for an answer that is due.
  /// - Throws: ``ProgLogError``, or `CancellationError`.
  func resuming(
    _ source: RecordSource, from next: () -> UInt64, follows: Bool, group: Int = 0,
    _ call: (Node, CallOptions, _ answerTimeout: Duration) async throws -> Void
  ) async throws {
    var attempts = CallAttempts(
      backOff: self.configuration.backOff, timeout: self.configuration.timeout,
      attemptTimeout: self.configuration.attemptTimeout, start: .now)
    var failures = FollowerFailures()
    while true {
      let before = next()
      let route: ServerDirectory.Route = failures.prefersLeader && self.cluster.canReachLeader() ? .leader : .reader
      let node = try await self.cluster.node(
        for: route, since: attempts.start, until: attempts.end, group: group)
      let began = node.link.mark()
      do {
        let time = attempts.answerTimeout
        let patience = attempts.patience
        let log = try await self.attempt(at: node, requested: before, timeout: time) {
          try await self.cluster.unlessHung(node, .reader, timeout: time, patience: patience, mayLeave: { true }) {
            try await self.extent(of: source, endingBefore: before, at: node, self.callOptions)
          }
        }
        if let log { throw ProgLogError.outOfRange(requested: before, range: log) }
        return try await self.attempt(at: node, requested: before, timeout: time) {
          try await call(node, self.callOptions, time)
        }
      } catch let thrown as CallFailure {
        let failure = thrown.isBehind(next()) ? thrown.passing : thrown
        failures.note(at: .now)
        attempts.excuse(node.link.transit(since: began))
        // One that waits at the log's end for longer than its own time-out was well until it failed.
        if next() != before || follows && node.link.deadline(self.configuration.timeout, after: began) < .now {
          attempts.madeProgress(at: .now)
          self.cluster.succeeded(node)
        }
        let canGoOn = self.cluster.failed(node, failure.kind)
        guard let pause = attempts.pause(after: failure, canGoOn: canGoOn, at: .now) else {
          throw self.lastError(failure)
        }
        try await Task.sleep(for: pause)
      }
    }
  }

  /// The error to report after the last attempt. A retryable timeout reports the time allowed for all attempts.
  private func lastError(_ failure: CallFailure) -> ProgLogError {
    guard failure.mayPass else { return failure.error }
    switch failure.error {
    case .deadlineExceeded(let wait, _):
      return .deadlineExceeded(waitingFor: wait, timeout: self.configuration.timeout)
    default: return failure.error
    }
  }

  var callOptions: CallOptions {
    var options = CallOptions.defaults
    options.maxResponseMessageBytes = self.configuration.maximumMessageBytes
    // The transport takes this one for the limit of answers (2.9), and its default is 4 MiB.
    options.maxRequestMessageBytes = self.configuration.maximumMessageBytes
    return options
  }

  /// One attempt.
  ///
  /// - Throws: ``CallFailure``, or `CancellationError`.
  func attempt<Result>(
    at node: Node, requested: UInt64?, timeout: Duration, _ call: () async throws -> Result
  ) async throws -> Result {
    guard let tracer = self.configuration.tracer else {
      let tracker = CallTracker(allowsForwarding: node.allowsForwarding)
      return try await self.attempt(at: node, tracker, requested: requested, timeout: timeout, call)
    }
    return try await CallSpan.following(node.address, with: tracer) { span in
      let tracker = CallTracker(span: span, allowsForwarding: node.allowsForwarding)
      return try await self.attempt(at: node, tracker, requested: requested, timeout: timeout, call)
    }
  }

  private func attempt<Result>(
    at node: Node, _ tracker: CallTracker, requested: UInt64?, timeout: Duration, _ call: () async throws -> Result
  ) async throws -> Result {
    self.callsInFlight.add(1, ordering: .relaxed)
    defer { self.callsInFlight.subtract(1, ordering: .relaxed) }
    do {
      let result = try await CallTracker.$current.withValue(tracker) { try await call() }
      self.cluster.succeeded(node)
      return result
    } catch {
      if Task.isCancelled { throw CancellationError() }
      let failure = CallFailure(
        error, address: node.address, tls: node.tls, wasOpened: tracker.wasOpened, requested: requested,
        timeout: timeout)
      if failure.isOfMissingPartition { self.catalog.forget() }
      throw failure
    }
  }
}
