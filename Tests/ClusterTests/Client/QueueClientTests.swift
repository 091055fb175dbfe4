import Foundation
import ProgLogClient
import TestSupport
import Testing

/// The queue `q` on real nodes, with the Swift client and `logctl`.
private struct QueueSite {
  let addresses: String
  let client: ProgLogClient
  let directory: TemporaryDirectory

  static func with(_ options: String, jobs: String, _ body: (QueueSite) async throws -> Void) async throws {
    let data = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: data.path)
    try await self.with(options, jobs: jobs, at: node.rpcAddress, body)
    try await node.crash()
    withExtendedLifetime(data) {}
  }

  static func with(
    _ options: String, jobs: String, at addresses: String, _ body: (QueueSite) async throws -> Void
  ) async throws {
    try await logctl("queues create q \(options)", at: addresses)
    try await logctl("produce -t q \(jobs)", at: addresses)
    try await logctl("topics create results", at: addresses)
    var configuration = ClientConfiguration(
      seeds: try addresses.split(separator: ",").map { try NodeAddress(parsing: String($0)) })
    configuration.timeout = .seconds(60)
    try await ProgLogClient.withClient(configuration) {
      try await body(QueueSite(addresses: addresses, client: $0, directory: TemporaryDirectory()))
    }
  }

  @discardableResult
  func say(_ command: String) async throws -> String { try await logctl(command, at: self.addresses) }

  func refusal(_ command: String) async -> String {
    do { return "it succeeded with \(try await self.say(command).count) characters" } catch { return "\(error)" }
  }

  func values(_ topic: String) async throws -> [String] {
    try await self.say("consume -t \(topic)").split(separator: "\n").map(String.init)
  }

  func counts() async throws -> QueueDescription.Counts { try await self.client.describeQueue("q").counts }

  func next() async throws -> QueueJob {
    try await eventually("a job") { try await self.client.receive(from: "q").first }
  }

  func awaitDeadLetters(_ count: UInt64) async throws {
    try await eventually("\(count) dead letters") { try await self.counts().deadLetters == count ? () : nil }
  }

  func work(_ options: String, command: [String]) throws -> ChildProcess {
    let words = "queues work q --addr \(self.addresses) \(options)".split(separator: " ").map(String.init)
    return try ChildProcess(Products.path("logctl"), words + longTimeoutFlags + ["--"] + command)
  }

  /// In the script, `pause NAME` waits for ``open(_:)``, or for the end of the test.
  func work(_ options: String, _ script: String) throws -> ChildProcess {
    let pause = #"pause() { echo "at $1" >&2; while [ -d "$0" ] && [ ! -e "$0/$1" ]; do sleep 0.05; done; }; "#
    return try self.work(options, command: ["sh", "-c", pause + script, self.directory.path])
  }

  func open(_ name: String) throws { try Data().write(to: URL(filePath: self.directory.file(name))) }
}

extension ChildProcess {
  fileprivate func says(_ text: String) async throws {
    try await eventually("the worker says \(text)") { self.errors.contains(text) ? () : nil }
  }

  fileprivate func succeeds() async throws {
    guard try await self.ended() == 0 else { throw NeverHappened(description: self.errors) }
  }
}

@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct QueueClientTests {
  @Test func `A Swift worker releases, renews, rejects, and accepts with one result`() async throws {
    try await QueueSite.with("--backoff 1h --lock 10m", jobs: "a") { site in
      let client = site.client
      let first = try await site.next()
      #expect(try await client.renew(first) == .seconds(600))
      try await client.release(first, after: .milliseconds(1))
      let second = try await site.next()
      #expect(first.deliveryCount == 1 && second.deliveryCount == 2)
      let stale = await #expect(throws: QueueLockError.self) { try await client.accept(first) }
      #expect(stale?.isOutcomeUnknown == false)
      let result = TopicRecord(value: "A")
      let wrong = PartitionAppend(topic: "results", partition: 0, expectedEnd: 9, records: [result])
      await #expect(throws: UnexpectedEndError.self) {
        try await client.acknowledge([.accept(second)], in: "q", appending: [wrong])
      }
      try await client.accept(second, producing: result, to: "results")
      await #expect(throws: QueueLockError.self) { try await client.accept(second, producing: result, to: "results") }
      #expect(try await site.values("results") == ["A"])
      async let polled = client.receive(from: "q", wait: .seconds(50))
      try await site.say("produce -t q b")
      for job in try await polled { try await client.reject(job) }
      try await site.awaitDeadLetters(1)
      #expect(try await site.values("q.dead") == ["b"])
      try await client.deleteQueue("q")
      #expect(try await client.queues().isEmpty)
    }
  }

  @Test func `Commands create, change, reset and delete a queue`() async throws {
    try await QueueSite.with("--dead-letter-topic failed", jobs: "a b c") { site in
      #expect(try await site.say("queues create q").contains("go to failed"))
      #expect(await site.refusal("queues create r --deliveries 0").contains("share.delivery.count.limit"))
      #expect(try await site.client.topics().map(\.name) == ["failed", "q", "results"])
      #expect(try await site.say("queues alter q --add-topic results --no-dead-letters").contains("q, results; "))
      #expect(
        try await site.say("queues alter q --remove-topic results").contains("q; those that fail for good are dropped"))
      try await site.say("queues reset q --to latest --dry-run")
      #expect(await site.refusal("queues reset q --to latest").contains("--yes"))
      #expect(try await site.say("queues list --format json").contains(#""waiting":3"#))
      try await site.say("queues reset q --to 2 --yes")
      #expect(try await site.say("queues describe q --format json").contains(#""start":2"#))
      try await site.say("queues delete q --yes")
      #expect(await site.refusal("queues describe q").contains("there is no queue"))
      try await site.say("groups alter g -c consumer.session.timeout.ms=10000")
      #expect(try await site.say("groups settings g --format json").contains(#""source":"group","value":"10000""#))
    }
  }

  @Test func `The exit status decides, and only an accepted delivery has a result`() async throws {
    try await QueueSite.with("--backoff 10ms --deliveries 2", jobs: "$(id) again reject fail crash flood") { site in
      let script = #"""
        v=$(cat); echo "$v $PROGLOG_JOB_DELIVERY"
        case $v$PROGLOG_JOB_DELIVERY in again1|fail?) exit 1;; reject1) exit 65;; crash?) kill $$;; flood?) yes;; esac
        """#
      try await site.work("--until-empty --concurrency 3 --result-topic results", script).succeeds()
      #expect(try await site.values("results").sorted() == ["$(id) 1", "again 2"])
      try await site.awaitDeadLetters(4)
      let large = TopicRecord(key: [0, 255], value: (0..<500_000).map { UInt8(truncatingIfNeeded: $0) })
      try await site.client.produce(large, to: "q")
      try await site.work("-n 1 --result-topic results", command: ["cat"]).succeeds()
      var copies = 0
      for try await result in site.client.consume(topic: "results", from: .earliest) {
        if result.key == large.key, result.value == large.value { copies += 1 }
      }
      #expect(copies == 1)
    }
  }

  @Test func `A result has the output of a child that outlives its command`() async throws {
    try await QueueSite.with("--deliveries 1", jobs: "a") { site in
      // A filter such as bash's `exec > >(gzip)` writes only after the command has exited.
      let script = "printf early; (while grep -qs '^State:.[^Z]' /proc/$$/status; do :; done; printf ' late') &"
      try await site.work("-n 1 --result-topic results", script).succeeds()
      #expect(try await site.values("results") == ["early late"])
    }
  }

  @Test func `A job outlasts its lock, and fails at its timeout even if it then exits with 0`() async throws {
    try await QueueSite.with("--lock 4s --deliveries 1", jobs: "a") { site in
      let worker = try site.work("-n 1 --job-timeout 5s", "trap 'exit 0' TERM; pause never")
      try await worker.succeeds()
      #expect(worker.lastError.contains("--job-timeout"), "\(worker.errors)")
      try await site.awaitDeadLetters(1)
    }
  }

  @Test func `A command that cannot start costs no delivery`() async throws {
    try await QueueSite.with("--deliveries 1", jobs: "a b") { site in
      let path = site.directory.file("job")
      #expect(try await site.work("", command: [path]).ended() == 1)
      try Data([0]).write(to: URL(filePath: path))
      chmod(path, 0o700)
      let worker = try site.work("--until-empty", command: [path])
      try await worker.says("keeping the job")
      try Data("#!/bin/sh\n".utf8).write(to: URL(filePath: path))
      try await worker.succeeds()
      #expect(try await site.counts().accepted == 2)
    }
  }

  @Test func `One signal lets jobs finish, and a second releases them`() async throws {
    try await QueueSite.with("--backoff 1h", jobs: "a b c") { site in
      let worker = try site.work("--concurrency 2", "pause $(cat)")
      for text in ["at a", "at b"] { try await worker.says(text) }
      worker.send(SIGTERM)
      try await worker.says("stopping after")
      try site.open("a")
      try await eventually("a is accepted") { try await site.counts().accepted == 1 ? () : nil }
      worker.send(SIGINT)
      try await worker.succeeds()
      let counts = try await site.counts()
      #expect([counts.accepted, counts.inBackoff, counts.waiting] == [1, 1, 1])
    }
  }

  @Test func `Dead letters are sent back once, and only to the queue's topics`() async throws {
    try await QueueSite.with("", jobs: "-H trace=7 a") { site in
      try await site.client.reject(site.next())
      try await site.awaitDeadLetters(1)
      try await site.say("queues alter q -c errors.deadletterqueue.copy.record.enable=false")
      try await site.say("produce -t q b")
      try await site.client.reject(site.next())
      try await site.awaitDeadLetters(2)
      for (group, topic) in [("other", "q"), ("q", "results")] {
        try await site.say(
          "produce -t q.dead -H __dlq.errors.group=\(group) -H __dlq.errors.topic=\(topic) -H __dlq.errors.partition=0 x"
        )
      }
      #expect(await site.refusal("queues redrive q --append").contains("is not a topic of the queue"))
      try await site.say("queues redrive q --append --skip-refused")
      #expect(try await site.say("queues redrive q") == "sent 0 dead letters back\n")
      #expect(try await site.values("q") == ["a", "b", "a"])
      #expect(try await site.client.offsets(topic: "q", partition: 0) == 0..<3)
      #expect(try await site.values("results").isEmpty)
      #expect(try await site.next().record.headers.map(\.name) == ["trace"])
    }
  }

  @Test func `A redrive ends although its jobs fail again at once`() async throws {
    try await QueueSite.with("", jobs: (0..<950).map(\.description).joined(separator: " ")) { site in
      try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask {
          while true {
            let jobs = try await site.client.receive(from: "q", maximumJobs: 1000)
            try await site.client.acknowledge(jobs.map { .reject($0) }, in: "q")
          }
        }
        defer { group.cancelAll() }
        for letters: UInt64 in [950, 1900] {
          try await site.awaitDeadLetters(letters)
          #expect(try await site.say("queues redrive q") == "sent 950 dead letters back\n")
        }
      }
    }
  }
}

extension ReplicationTests {
  @Suite struct QueueClientFailoverTests {
    private func workAsTheManual(_ client: ProgLogClient, send: ([UInt8]?) async -> Bool) async throws {
      while true {
        for job in try await client.receive(from: "emails") {
          do {
            if await send(job.value) {
              try await client.accept(job, producing: TopicRecord(value: "sent \(job.offset)"), to: "receipts")
            } else {
              try await client.release(job, after: .seconds(60))
            }
          } catch is QueueLockError {
            // If the job is unfinished, it is delivered again.
          }
        }
      }
    }

    @Test func `The worker of the manual keeps its job while its leader is killed`() async throws {
      let source = URL(filePath: #filePath)
      let page = try String(
        contentsOf: source.appending(path: "../../../../docs/using/queues.md").standardized, encoding: .utf8)
      let example = try #require(page.firstMatch(of: /(?s)```swift(.*?)```/)).1.filter { !$0.isWhitespace }
      #expect(try String(contentsOf: source, encoding: .utf8).filter { !$0.isWhitespace }.contains(example))
      try await LogdCluster.with(3) { cluster in
        try await QueueSite.with("", jobs: "a b", at: cluster.addresses) { site in
          try await site.say("queues create emails --topic q --deliveries 1 --lock 1h")
          try await site.say("topics create receipts")
          let leader = try await cluster.leader()
          let worker = Task {
            try await self.workAsTheManual(site.client) { value in
              if value == Array("a".utf8) { try? await leader.crash() }
              return true
            }
          }
          defer { worker.cancel() }
          try await eventually("both jobs are done") {
            try await site.values("receipts") == ["sent 0", "sent 1"] ? () : nil
          }
        }
      }
    }

    @Test func `A worker outlasts its leader, and each job has one result`() async throws {
      let jobs = (10..<50).map(\.description)
      try await LogdCluster.with(3) { cluster in
        try await QueueSite.with("--backoff 0", jobs: jobs.joined(separator: " "), at: cluster.addresses) { site in
          let worker = try site.work(
            "--until-empty --concurrency 4 --result-topic results",
            "cat; if [ $PROGLOG_JOB_OFFSET.$PROGLOG_JOB_DELIVERY = 9.1 ]; then pause crash; fi")
          try await worker.says("at crash")
          try await cluster.leader().crash()
          try site.open("crash")
          try await worker.succeeds()
          #expect(!worker.errors.contains("q/0@9, delivery 1: the lock has ended"), "\(worker.errors)")
          #expect(try await site.values("results").sorted() == jobs)
        }
      }
    }
  }
}
