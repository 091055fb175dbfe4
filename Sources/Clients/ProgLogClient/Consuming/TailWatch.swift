import GRPCCore
import GRPCProtobuf
import Synchronization

/// Looks after a server at which a consumer waits for records to come. Nothing comes there for good reason, or because the
/// server hangs, or is cut off from the others: so it is asked now and then.
final class TailWatch: Sendable {
  private let node: Node
  private let timeout: Duration
  private let questions: TailQuestions
  private let lastHeard = Mutex(ContinuousClock.now)
  private let hasMessage = Atomic(false)

  /// - Parameter questions: of all consumers that share them.
  init(node: Node, timeout: Duration, questions: TailQuestions) {
    self.node = node
    self.timeout = timeout
    self.questions = questions
  }

  /// A message of the stream came.
  func heard() {
    self.lastHeard.withLock { $0 = .now }
    self.hasMessage.store(true, ordering: .relaxed)
  }

  /// Asks until the task is cancelled.
  ///
  /// - Parameter hasAlternative: if so, it also asks while records come, and whether the server keeps up with the
  ///   leader. The answers must then be in time although they wait behind the records, because the link to the leader may be faster.
  /// - Throws: when the server is not one to wait at.
  func run(reading source: RecordSource, hasAlternative: () -> Bool) async throws {
    var lastAsked = self.node.link.mark()
    while true {
      let due = (hasAlternative() ? lastAsked.time : self.lastHeard.withLock { $0 }) + TailQuestions.interval
      if due > .now {
        try await Task.sleep(until: due, clock: .continuous)
        continue
      }
      do {
        try await self.questions.ask(self.node, timeout: self.timeout, forEndOf: hasAlternative() ? source : nil)
      } catch let error as RPCError where error.code == .deadlineExceeded && self.isInFirstMessage(since: lastAsked) {
        // The slow link may be the client's own, and each server would then begin the same large record again.
      }
      lastAsked = self.node.link.mark()
      self.lastHeard.withLock { $0 = .now }
    }
  }

  private func isInFirstMessage(since mark: Link.Mark) -> Bool {
    !self.hasMessage.load(ordering: .relaxed) && self.node.link.transit(since: mark) >= self.timeout
  }
}

/// The questions whether servers are well. Consumers of many partitions share them, or a server would be asked by each.
final class TailQuestions: Sendable {
  private struct Answer {
    /// Keeps the key from being used for another connection.
    let connection: Node.Connection
    var asked: ContinuousClock.Instant
    /// Answers in a row that named no leader.
    var withoutLeader = 0
    /// Why it is not a server to wait at.
    var failure: (any Error)?
  }

  /// Long enough to cost nothing, and the longest that a consumer is behind because its server is gone without a word.
  static let interval = Duration.seconds(4)
  /// A server may hear of no leader for a moment, while one is elected.
  private static let answersWithoutLeader = 2

  /// An answer that nobody has renewed for so long is about a connection that is out of use.
  private static let memory = interval * 4

  /// By connection, because two connections to a balancer may reach different members.
  private let answers = Mutex<[ObjectIdentifier: Answer]>([:])

  /// Asks a server, unless somebody has just done so.
  ///
  /// - Parameter source: if given, the server must also catch up with the leader within the timeout.
  /// - Throws: when it is not one to wait at.
  func ask(_ node: Node, timeout: Duration, forEndOf source: RecordSource?) async throws {
    let key = ObjectIdentifier(node.connection)
    let recent = self.answers.withLock { answers -> Answer? in
      let now = ContinuousClock.now
      if let answer = answers[key], now < answer.asked + Self.interval { return answer }
      answers = answers.filter { now < $0.value.asked + Self.memory }
      answers[key, default: Answer(connection: node.connection, asked: now)].asked = now
      answers[key]?.failure = nil
      return nil
    }
    if let recent {
      if let failure = recent.failure { throw failure }
      return
    }
    do {
      var options = CallOptions.defaults
      options.timeout = source == nil ? nil : timeout
      let servers = try await node.link.within(timeout) { [options] in
        try await node.check.servers(options: options, tracker: CallTracker())
      }
      let hasLeader = servers.contains(where: \.isLeader)
      let isAlone = self.answers.withLock { answers in
        let count = hasLeader ? 0 : (answers[key]?.withoutLeader ?? 0) + 1
        let isAlone = count == Self.answersWithoutLeader
        answers[key]?.withoutLeader = isAlone ? 0 : count
        return isAlone
      }
      if isAlone {
        throw RPCError(code: .unavailable, message: "it knows of no leader")
      }
      if hasLeader, let source { try await Self.awaitEnd(of: source, at: node, options) }
    } catch {
      // Not when it is the one who asked that has ended.
      if !Task.isCancelled { self.answers.withLock { $0[key]?.failure = error } }
      throw error
    }
  }

  /// A follower tells where the log ends only once it has all that the leader had.
  private static func awaitEnd(of source: RecordSource, at node: Node, _ options: CallOptions) async throws {
    do {
      _ = try await source.find(.latest, at: node, options)
    } catch let error as RPCError
      where error.code == .deadlineExceeded || ProgLogError.info(of: error)?.reason == LogReason.behind.rawValue
    {
      throw error
    } catch {
      // Other refusals show no lag, and may not apply to all consumers that share the answer.
    }
  }
}
