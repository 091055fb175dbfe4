import FoundationEssentials
import Testing

@testable import ProgLogClient

@Suite("The client's consumers", .timeLimit(.minutes(5)))
struct ConsumerTests {
  private func values(_ sequence: some AsyncSequence<Record, any Error>) async throws -> [String] {
    var result: [String] = []
    for try await record in sequence { result.append(String(decoding: record.value, as: UTF8.self)) }
    return result
  }

  @Test(
    "without following, a consumer ends behind the newest record",
    arguments: [
      (ConsumePosition.earliest, nil, ["a", "b", "c"]), (.latest, nil, []), (.offset(6), nil, ["b", "c"]),
      (.offset(8), nil, []), (.earliest, 2, ["a", "b"]), (.earliest, 0, []), (.offset(7), 99, ["c"]),
      (.offset(7), .max, ["c"]),
    ] as [(ConsumePosition, UInt64?, [String])])
  func consumesToTheEnd(position: ConsumePosition, limit: UInt64?, expected: [String]) async throws {
    try await FakeLog(["a", "b", "c"], start: 5).serve { client in
      let values = try await self.values(client.consume(from: position, limit: limit))
      #expect(values == expected)
    }
  }

  @Test("a start outside of the log is an error", arguments: [4, 9] as [UInt64])
  func startsOutside(offset: UInt64) async throws {
    try await FakeLog(["a", "b", "c"], start: 5).serve { client in
      let error = await #expect(throws: ProgLogError.self) {
        try await self.values(client.consume(from: .offset(offset)))
      }
      #expect(error == .outOfRange(requested: offset, range: 5..<8))
    }
  }

  @Test(
    "a start behind the log's end is an error also for who follows, whether the server refuses it or would wait",
    arguments: [false, true])
  func startsBeyondTheEnd(waits: Bool) async throws {
    let log = FakeLog(["a", "b", "c"])
    log.update { $0.waitsBeyondEnd = waits }
    try await log.serve { client in
      let error = await #expect(throws: ProgLogError.self) {
        try await self.values(client.consume(from: .offset(10), follow: true))
      }
      #expect(error == .outOfRange(requested: 10, range: 0..<3))
    }
  }

  @Test(
    "a consumer that comes to servers that are behind waits for them, and misses nothing", arguments: [false, true])
  func serversBehind(waits: Bool) async throws {
    let log = FakeLog((0..<10).map(String.init))
    log.update { state in
      state.behind = [0: 4, 1: 4]
      state.waitsBeyondEnd = waits
    }
    try await log.serve(nodes: 2) { client in
      var iterator = client.consume(from: .earliest, follow: true, limit: 10).makeAsyncIterator()
      var offsets: [UInt64] = []
      while offsets.count < 4, let record = try await iterator.next() { offsets.append(record.offset) }
      // When the servers are back they have less than was read.
      try await self.restart(log, nodes: [0, 1]) { $0.behind = [0: 1, 1: 1] }
      let calls = log.calls("ConsumeStream")
      try await log.until { $0.calls["ConsumeStream", default: 0] > calls }
      log.update { $0.behind = [:] }
      while let record = try await iterator.next() { offsets.append(record.offset) }
      #expect(offsets == Array(0..<10))
    }
  }

  /// Ends all streams, and lets the servers be back once their client has noticed.
  private func restart(
    _ log: FakeLog, nodes: Set<Int>, _ change: @Sendable (inout FakeLog.State) -> Void
  ) async throws {
    let questions = log.calls("FindOffset")
    log.update { state in
      state.down = nodes
      change(&state)
    }
    try await log.until { $0.calls["FindOffset", default: 0] > questions }
    log.update { $0.down = [] }
  }

  @Test("a log that has lost its end is an error, and no gap", arguments: [false, true])
  func lostEnd(waits: Bool) async throws {
    let log = FakeLog((0..<10).map(String.init))
    log.update { $0.waitsBeyondEnd = waits }
    try await log.serve { client in
      var iterator = client.consume(from: .earliest, follow: true).makeAsyncIterator()
      for _ in 0..<10 { _ = try await iterator.next() }
      try await self.restart(log, nodes: [0]) { $0.values.removeLast(7) }
      let error = await #expect(throws: ProgLogError.self) { try await iterator.next() }
      #expect(error == .outOfRange(requested: 10, range: 0..<3))
    }
  }

  @Test("a follower waits for records to come, longer than the timeout")
  func follows() async throws {
    let log = FakeLog(["a"])
    try await log.serve(attemptTimeout: .milliseconds(100)) { client in
      var iterator = client.consume(from: .offset(0), follow: true, limit: 3).makeAsyncIterator()
      let first = try await iterator.next()?.offset
      #expect(first == 0)
      // No condition to wait for: that time passes and nothing happens is the point.
      try await Task.sleep(for: .milliseconds(250))
      _ = log.append("b".utf8)
      _ = log.append("c".utf8)
      let second = try await iterator.next()?.offset
      #expect(second == 1)
      let third = try await iterator.next()?.offset
      #expect(third == 2)
      let end = try await iterator.next()
      #expect(end == nil)
    }
  }

  @Test("from the latest, a follower sees only what comes")
  func followsFromLatest() async throws {
    let log = FakeLog(["a", "b"])
    try await log.serve { client in
      async let seen = self.values(client.consume(from: .latest, follow: true, limit: 1))
      try await log.until { $0.calls["ConsumeStream"] == 1 }
      _ = log.append("c".utf8)
      let received = try await seen
      #expect(received == ["c"])
    }
  }

  @Test("records come many in a message, from a server that can do that", arguments: [(false, 4), (true, 7)])
  func consumesBatches(knowsOnlyRecords: Bool, messages: Int) async throws {
    let log = FakeLog((0..<9).map(String.init))
    log.update { $0.knowsOnlyRecords = knowsOnlyRecords }
    try await log.serve { client in
      let values = try await self.values(client.consume(from: .offset(2), limit: 5))
      #expect(values == (2..<7).map(String.init))
    }
    // All that it has at once, two records in a message at most.
    #expect(log.state.sent == messages)
  }

  @Test(
    "a consumer can begin at a time",
    arguments: [(-5.0, ["a", "b", "c"]), (5.5, ["b", "c"]), (99, [])] as [(Double, [String])])
  func consumesFromTime(seconds: Double, expected: [String]) async throws {
    try await FakeLog(["a", "b", "c"], start: 5).serve { client in
      let values = try await self.values(client.consume(from: .time(Date(timeIntervalSince1970: seconds))))
      #expect(values == expected)
    }
  }

  @Test("a consumer whose stream breaks goes on without gap or repeat")
  func resumes() async throws {
    let log = FakeLog((0..<10).map(String.init))
    log.update { $0.breaksAfter = 2 }
    try await log.serve { client in
      let values = try await self.values(client.consume(from: .earliest))
      #expect(values == (0..<10).map(String.init))
    }
    #expect(log.calls("ConsumeStream") == 2)
  }

  @Test(arguments: [([0], false), ([0, 10], true), ([0, 60], false), ([0, 10, 600], false)])
  func `A stream goes to the leader after two failures that are close together`(seconds: [Int], prefersLeader: Bool) {
    var failures = FollowerFailures()
    let start = ContinuousClock.now
    for second in seconds { failures.note(at: start + .seconds(second)) }
    #expect(failures.prefersLeader == prefersLeader)
  }

  @Test("a consumer gives its records as many at a time as are there")
  func givesBatches() async throws {
    let log = FakeLog((0..<7).map(String.init))
    try await log.serve { client in
      var offsets: [UInt64] = []
      for try await batch in client.consume(from: .earliest).batches {
        #expect(!batch.isEmpty)
        offsets += batch.map(\.offset)
      }
      #expect(offsets == Array(0..<7))
    }
  }

  @Test("what was removed before it was read is an error with the range that is left")
  func retention() async throws {
    let log = FakeLog((0..<10).map(String.init))
    log.update {
      $0.breaksAfter = 1
      // It does not get on until the records are gone.
      $0.failures["ConsumeStream"] = [nil] + Array(repeating: FakeLog.goingAway, count: 2_000)
    }
    try await log.serve { client in
      var iterator = client.consume(from: .earliest, follow: true).makeAsyncIterator()
      let first = try await iterator.next()?.offset
      #expect(first == 0)
      // The stream has broken after its first message. The next one comes too late for what was removed.
      log.update { state in
        state.values.removeFirst(8)
        state.start = 8
        state.failures = [:]
      }
      let error = await #expect(throws: ProgLogError.self) {
        while let record = try await iterator.next() { #expect(record.offset < 8) }
      }
      guard case .outOfRange(_, 8..<10) = error else {
        Issue.record("\(String(describing: error))")
        return
      }
    }
  }

  @Test(
    "where a consumer ends",
    arguments: [
      (5, 5..<8, nil, 5..<8), (8, 5..<8, nil, nil), (6, 5..<8, 1, 6..<7), (6, 5..<8, .max, 6..<8),
      (6, nil, nil, 6..<(.max)), (6, nil, 4, 6..<10),
    ] as [(UInt64, Range<UInt64>?, UInt64?, Range<UInt64>?)])
  func bounds(first: UInt64, log: Range<UInt64>?, limit: UInt64?, expected: Range<UInt64>?) throws {
    #expect(try ConsumerPosition.bounds(from: first, in: log, limit: limit) == expected)
  }

  @Test("who stops iterating ends the call")
  func stopsIterating() async throws {
    let log = FakeLog(["a"])
    try await log.serve { client in
      for try await _ in client.consume(from: .offset(0), follow: true) { break }
      try await log.until { $0.cancelled == 1 }
    }
    #expect(log.calls("ConsumeStream") == 1)
  }

  @Test("a slow reader makes the stream wait: no more is read ahead than the bound")
  func boundsReadAhead() async throws {
    let channel = BoundedChannel<Int>(limit: 100)
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask {
        for number in 0..<1_000 { try await channel.send(number, bytes: 10) }
        channel.finish(.success(()))
      }
      var next = 0
      while let batch = try await channel.receive() {
        #expect(batch.count <= 10)
        #expect(batch == Array(next..<(next + batch.count)))
        next += batch.count
      }
      #expect(next == 1_000)
      try await group.waitForAll()
    }
  }

  @Test("records that a slow reader makes wait are not lost when their stream ends")
  func slowReader() async throws {
    let log = FakeLog((0..<4).map(String.init))
    try await log.serve { client in
      let channel = BoundedChannel<Record>(limit: 1)
      try await channel.send(Record(offset: 99, value: [], term: 0), bytes: 1)
      let stream = ConsumeStream(
        client.configuration, from: ConsumerPosition(0..<4), follows: false, records: channel)
      let node = try await client.cluster.node(for: .reader, since: .now, until: .now + .seconds(60))
      @Sendable func run() async throws {
        try await stream.run(
          on: node, options: client.callOptions, answerTimeout: .seconds(60), questions: TailQuestions())
      }
      await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { try await run() }
        // A call's way there and back is time enough for the first message to come, and wait.
        try? await log.until { $0.sent >= 1 }
        _ = try? await client.servers()
        group.cancelAll()
      }
      #expect(stream.next == 0)
      _ = try await channel.receive()
      async let running: Void = run()
      var offsets: [UInt64] = []
      while offsets.count < 4, let records = try await channel.receive() { offsets += records.map(\.offset) }
      try await running
      #expect(offsets == [0, 1, 2, 3])
    }
  }

  @Test("several senders share a channel's capacity, and one that is cancelled does not take it")
  func manySenders() async throws {
    let channel = BoundedChannel<Int>(limit: 10)
    try await channel.send(0, bytes: 10)
    let waiting = Task { try await channel.send(1, bytes: 1) }
    waiting.cancel()
    await #expect(throws: CancellationError.self) { try await waiting.value }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for sender in 1...20 {
        group.addTask { for number in 0..<50 { try await channel.send(sender * 100 + number, bytes: 7) } }
      }
      var received: [Int: [Int]] = [:]
      var count = 0
      while count < 1_001, let batch = try await channel.receive() {
        #expect(batch.count <= 2)
        count += batch.count
        for element in batch { received[element / 100, default: []].append(element % 100) }
      }
      #expect((1...20).allSatisfy { received[$0] == Array(0..<50) })
      try await group.waitForAll()
    }
  }
}
