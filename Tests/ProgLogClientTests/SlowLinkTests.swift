import ProgLogAPI
import Testing

@testable import ProgLogClient

@Suite(.timeLimit(.minutes(5))) struct SlowLinkTests {
  private static let record = [UInt8](repeating: 7, count: 300_000)
  /// The record takes this many timeouts to cross.
  private static let slowness = 3

  private enum Call: CaseIterable {
    case produce, producer, append, read, consume, follow

    /// The method that carries the record.
    var method: String {
      switch self {
      case .produce: "Produce"
      case .producer: "ProduceStream"
      case .append: "Append"
      case .read: "Consume"
      case .consume, .follow: "ConsumeStream"
      }
    }

    func run(_ client: ProgLogClient) async throws {
      let record = SlowLinkTests.record
      switch self {
      case .produce: _ = try await client.produce(record)
      case .producer:
        var configuration = ProducerConfiguration()
        configuration.deliveryTimeout = client.configuration.timeout
        _ = try await client.makeProducer(configuration).send(record).offset
      case .append:
        try await client.append([PartitionAppend(topic: "a", partition: 0, records: [TopicRecord(value: record)])])
      case .read: _ = try await client.consume(at: 0)
      case .consume, .follow:
        for try await _ in client.consume(from: .offset(0), follow: self == .follow, limit: 1) {}
      }
    }
  }

  /// Runs a client whose link takes ``slowness`` times its timeout for the record.
  private static func overSlowLink<Result: Sendable>(
    timeout seconds: Int, _ body: (ProgLogClient, FakeLog, SlowLink) async throws -> Result
  ) async throws -> Result? {
    let log = FakeLog()
    log.append(self.record)
    var result: Result?
    try await log.serve { _ in
      result = try await SlowLink.to(log) { link in
        var configuration = ClientConfiguration(seeds: [link.address])
        configuration.timeout = .seconds(seconds)
        configuration.attemptTimeout = configuration.timeout
        return try await ProgLogClient.withClient(configuration) { client in
          while (try? await client.offsets()) == nil { try Task.checkCancellation() }
          link.limit(bytesPerSecond: self.record.count / (self.slowness * seconds))
          return try await body(client, log, link)
        }
      }
    }
    return result
  }

  private static func crossesOnce(_ call: Call, timeout: Int) async throws -> Bool {
    try await self.overSlowLink(timeout: timeout) { client, log, _ in
      do { try await call.run(client) } catch is ProgLogError { return false }
      return log.calls(call.method) == 1
    } == true
  }

  /// The calls only wait, so they run together. A busy machine can stall for a whole timeout, and then gets a longer one.
  @Test func `A record that takes longer than the timeout crosses in one attempt`() async throws {
    try await withThrowingDiscardingTaskGroup { group in
      for call in Call.allCases {
        group.addTask {
          for timeout in [1, 4, 12] where try await Self.crossesOnce(call, timeout: timeout) { return }
          Issue.record("\(call) failed or began again")
        }
      }
    }
  }

  @Test func `A call ends when its bytes stop moving`() async throws {
    try await withThrowingDiscardingTaskGroup { group in
      for call in [Call.produce, .producer, .append, .read, .consume] {
        group.addTask {
          _ = try await Self.overSlowLink(timeout: 1) { client, _, link in
            link.stop(after: Self.record.count / 6)
            await #expect(throws: ProgLogError.self, "\(call)") { try await call.run(client) }
          }
        }
      }
    }
  }

  @Test func `Questions about the servers do not wait behind a record`() async throws {
    _ = try await Self.overSlowLink(timeout: 60) { client, log, _ in
      try await withThrowingDiscardingTaskGroup { group in
        defer { group.cancelAll() }
        let node = try await client.cluster.node(for: .leader, since: .now, until: .now + .seconds(60))
        group.addTask { _ = try? await client.produce(Self.record) }
        while !node.link.isBusy { try await Task.sleep(for: .milliseconds(10)) }
        #expect(try await client.servers().count == 1)
        #expect(log.state.values.count == 1, "the record is still on its way")
      }
    }
  }

  @Test func `The answers to other calls do not keep a call waiting`() async throws {
    _ = try await Self.overSlowLink(timeout: 1) { client, _, _ in
      try await withThrowingDiscardingTaskGroup { group in
        let node = try await client.cluster.node(for: .reader, since: .now, until: .now + .seconds(60))
        group.addTask {
          while !Task.isCancelled {
            _ = try? await node.log.getServers(.init())
            try? await Task.sleep(for: .milliseconds(10))
          }
        }
        defer { group.cancelAll() }
        try await node.link.sleep(for: .seconds(1))
      }
    }
  }
}
