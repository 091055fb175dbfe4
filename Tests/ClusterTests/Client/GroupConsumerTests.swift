import Foundation
import ProgLogAPI
import ProgLogClient
import Synchronization
import TestSupport
import Testing

extension ReplicationTests {
  /// Members of consumer groups in Swift and in `logctl`, on real nodes.
  @Suite struct GroupConsumerTests {
    private struct Stop: Error {}

    /// Tracks the values that members have processed, and which partitions they have.
    private final class Progress: Sendable {
      let values = Mutex<[String]>([])
      let members = Mutex<[GroupConsumer]>([])

      var shares: [Int] { members.withLock { $0.map { $0.partitions["orders"]?.count ?? 0 } } }
      var seen: [String] { values.withLock { $0 } }

      /// Until it is cancelled.
      func consume(with configuration: ClientConfiguration, from position: ConsumePosition = .earliest) async throws {
        try await ProgLogClient.withClient(configuration) { client in
          try await client.withConsumer(group: "billing", topics: ["orders"], from: position, follow: true) {
            consumer in
            members.withLock { $0.append(consumer) }
            for try await record in consumer { values.withLock { $0.append(record.text) } }
          }
        }
      }
    }

    private func withOrders(
      nodes: Int = 1, partitions: Int = 1, _ body: (LogdCluster, ProgLogClient) async throws -> Void
    ) async throws {
      try await LogdCluster.with(nodes) { cluster in
        try await logctl("topics create orders --partitions \(partitions)", at: cluster.addresses)
        try await ProgLogClient.withClient(try configuration(cluster)) { try await body(cluster, $0) }
      }
    }

    private func configuration(_ cluster: LogdCluster) throws -> ClientConfiguration {
      var configuration = ClientConfiguration(seeds: try cluster.nodes.map { try NodeAddress(parsing: $0.rpcAddress) })
      // For a debug build on a busy machine.
      configuration.timeout = .seconds(60)
      return configuration
    }

    private func produce(_ values: String..., partition: Int = 0, with client: ProgLogClient) async throws {
      try await client.produce(records: values.map { TopicRecord(value: $0) }, to: "orders", partition: partition)
    }

    private func read(
      _ client: ProgLogClient, group: String = "billing", topic: String = "orders",
      from position: ConsumePosition = .earliest, _ configure: (inout GroupConfiguration) -> Void = { _ in }
    ) async throws -> [String] {
      var configuration = GroupConfiguration()
      configure(&configuration)
      return try await client.withConsumer(group: group, topics: [topic], from: position, configuration: configuration)
      {
        try await $0.reduce(into: []) { $0.append($1.text) }
      }
    }

    private func expectFailure(
      _ words: String, sourceLocation: SourceLocation = #_sourceLocation, _ body: () async throws -> some Any
    ) async {
      let error = await #expect(throws: ProgLogError.self, sourceLocation: sourceLocation) { _ = try await body() }
      #expect(
        error?.description.contains(words) == true, "\(String(describing: error))", sourceLocation: sourceLocation)
    }

    private func kcat(_ cluster: LogdCluster, _ options: String...) throws -> ChildProcess {
      try ChildProcess(
        "/usr/bin/kcat",
        ["-b", cluster.nodes.map(\.host).joined(separator: ","), "-G", "billing", "-u", "-Xauto.offset.reset=earliest"]
          + ["-Xheartbeat.interval.ms=200", "-Xtopic.metadata.refresh.interval.ms=500"] + options + ["orders"])
    }

    private func awaitGroup(_ row: String, _ client: ProgLogClient) async throws {
      try await eventually("the group is \(row)", every: .milliseconds(50)) {
        try await client.groups(named: "billing").map { "\($0.state) \($0.members.count)" } == [row] ? () : nil
      }
    }

    /// The first member leads the group, and assigns the partitions of the others.
    @Test(arguments: TestLength.isFull ? [true, false] : [true])
    func `Swift and librdkafka share a group while partitions are added and the leader is killed`(
      swiftLeads: Bool
    ) async throws {
      try await withOrders(nodes: 3, partitions: 3) { cluster, client in
        let (progress, configuration) = (Progress(), try configuration(cluster))
        var (produced, kafka) = (Set<String>(), swiftLeads ? nil : try kcat(cluster))
        func awaitRound(_ name: String, partitions: Int) async throws {
          for partition in 0..<partitions {
            try await produce("\(name)-\(partition)", partition: partition, with: client)
            produced.insert("\(name)-\(partition)")
          }
          try await eventually("the members have read round \(name)") {
            Set(progress.seen + (kafka?.output ?? "").split(separator: "\n").map(String.init)) == produced ? () : nil
          }
        }
        try await withThrowingTaskGroup { members in
          if !swiftLeads { try await awaitGroup("Stable 1", client) }
          for _ in 0..<2 { members.addTask { try await progress.consume(with: configuration) } }
          try await awaitRound("first", partitions: 3)
          kafka = try kafka ?? kcat(cluster)
          try await eventually("each member has a partition") { progress.shares == [1, 1] ? () : nil }
          try await awaitRound("shared", partitions: 3)
          try await logctl("topics alter orders --partitions 6", at: cluster.addresses)
          try await eventually("each member has two partitions") { progress.shares == [2, 2] ? () : nil }
          try await awaitRound("added", partitions: 6)
          let before = try await client.groups(named: "billing").flatMap(\.members)
          try await cluster.leader().crash()
          try await awaitRound("killed", partitions: 6)
          #expect(try await client.groups(named: "billing").flatMap(\.members) == before)
          #expect(before.map(\.client).sorted() == ["proglog-swift", "proglog-swift", "rdkafka"])
          members.cancelAll()
          while let ended = await members.nextResult() { #expect(throws: CancellationError.self) { try ended.get() } }
        }
        #expect(try await client.groups(named: "billing").flatMap(\.members).map(\.client) == ["rdkafka"])
        // Swift's members have committed all that they read, so none of it comes again.
        try await awaitRound("left", partitions: 6)
        #expect(progress.seen.count == Set(progress.seen).count)
        #expect(progress.seen.allSatisfy { kafka?.output.contains($0) == false }, "\(kafka?.output ?? "")")
        kafka?.send(SIGKILL)
        _ = try await kafka?.ended()
      }
    }

    @Test func `Only processed records are committed, however the loop ends`() async throws {
      try await withOrders { _, client in
        try await produce("a", "b", "c", "d", with: client)
        await #expect(throws: Stop.self) {
          try await client.withConsumer(group: "billing", topics: ["orders"]) { consumer in
            for try await record in consumer where record.text == "b" { throw Stop() }
          }
        }
        #expect(try await client.committedOffsets(group: "billing", topic: "orders") == [0: 1])
        try await client.withConsumer(group: "billing", topics: ["orders"]) { consumer in
          for try await record in consumer {
            guard record.text == "b" else { break }
            try await consumer.commit()
            #expect(try await client.committedOffsets(group: "billing", topic: "orders") == [0: 2])
          }
        }
        #expect(try await read(client) == ["c", "d"])
      }
    }

    @Test(.enabled(if: TestLength.isFull, "set PROGLOG_LONG_TESTS=1"))
    func `A program that hangs loses its partitions to another member, and cannot commit`() async throws {
      try await withOrders { _, client in
        try await produce("a", "b", with: client)
        var configuration = GroupConfiguration()
        (configuration.processingTimeout, configuration.sessionTimeout) = (.seconds(1), .seconds(3))
        await expectFailure("waited 1.0 seconds for the program") {
          try await client.withConsumer(group: "billing", topics: ["orders"], configuration: configuration) {
            consumer in
            for try await _ in consumer {
              try await awaitGroup("Empty 0", client)
              #expect(try await read(client) == ["a", "b"])
            }
          }
        }
        #expect(try await client.committedOffsets(group: "billing", topic: "orders") == [0: 2])
      }
    }

    @Test func `A new group keeps its start, and reads added partitions from their beginning`() async throws {
      try await withOrders { cluster, client in
        try await produce("old", with: client)
        #expect(try await read(client, from: .latest) == [])
        try await produce("between", with: client)
        let (progress, configuration) = (Progress(), try configuration(cluster))
        try await withThrowingTaskGroup { members in
          members.addTask { try await progress.consume(with: configuration, from: .latest) }
          try await eventually("the member reads") { progress.seen == ["between"] ? () : nil }
          try await logctl("topics alter orders --partitions 2", at: cluster.addresses)
          try await produce("added", partition: 1, with: client)
          try await eventually("the member reads on") { progress.seen == ["between", "added"] ? () : nil }
          members.cancelAll()
        }
      }
    }

    @Test(.enabled(if: TestLength.isFull, "set PROGLOG_LONG_TESTS=1"))
    func `Offsets in a deleted topic are not committed to its successor`() async throws {
      try await withOrders { cluster, client in
        try await produce("old", with: client)
        await expectFailure("the topic was deleted") {
          try await client.withConsumer(group: "billing", topics: ["orders"]) { consumer in
            for try await _ in consumer {
              try await logctl("topics delete orders --yes", at: cluster.addresses)
              try await logctl("topics create orders", at: cluster.addresses)
              try await produce("new", with: client)
            }
          }
        }
        #expect(try await read(client) == ["new"])
      }
    }

    @Test(
      .enabled(if: TestLength.isFull, "set PROGLOG_LONG_TESTS=1"), .enabled(if: Python.isInstalled, "run 'make deps'"))
    func `Records that were deleted unread are an error, unless the program skips them`() async throws {
      try await withOrders { cluster, client in
        try await produce("a", "b", "c", with: client)
        try await client.commit([0: 1], group: "billing", topic: "orders")
        let deletion = """
          import confluent_kafka.admin as a, confluent_kafka as k
          admin = a.AdminClient({"bootstrap.servers": "\(cluster.nodes[0].host)"})
          [f.result(120) for f in admin.delete_records([k.TopicPartition("orders", 0, 2)]).values()]
          """
        try #require(try await run(Python.path, ["-c", deletion]).status == 0)
        await expectFailure("it has 2 to 2: choose where group \"billing\" continues") { try await read(client) }
        #expect(try await read(client) { $0.skipsDeletedRecords = true } == ["c"])
      }
    }

    @Test func `A member that cannot join is told why`() async throws {
      try await withOrders { cluster, client in
        await expectFailure("\"orders\"") { try await read(client, topic: "order") }
        await expectFailure("the group's name has 0 bytes") { try await read(client, group: "") }
        await expectFailure("from 1 second to 30 minutes") { try await read(client) { $0.sessionTimeout = .zero } }
        let kafka = try kcat(cluster, "-Xpartition.assignment.strategy=cooperative-sticky")
        try await awaitGroup("Stable 1", client)
        await expectFailure("offer the assignor \"range\"") { try await read(client) }
        kafka.send(SIGKILL)
        _ = try await kafka.ended()
      }
    }

    @Test func `A member needs the right to consume both its group and its topics`() async throws {
      let security = try await ClusterSecurity()
      try "p, ann, billing, consume\np, ann, orders, consume\np, ann, secret, produce\n"
        .write(toFile: security.policyFile, atomically: true, encoding: .utf8)
      let (admin, ann) = (
        try await security.authority.issueAdmin("root"), try await security.authority.issueClient("ann")
      )
      try await LogdCluster.with(1, security: security) { cluster in
        for command in ["topics create orders", "topics create secret"] {
          try await logctl(([command] + admin.flags).joined(separator: " "), at: cluster.addresses)
        }
        var configuration = try configuration(cluster)
        configuration.security = .tls(
          TLSFiles(authorities: ann.authorities, certificate: ann.certificate, privateKey: ann.key))
        try await ProgLogClient.withClient(configuration) { client in
          await expectFailure("ann not permitted to consume to payroll") { try await read(client, group: "payroll") }
          await expectFailure("ann not permitted to consume to secret") { try await read(client, topic: "secret") }
          let records = try await read(client)
          #expect(records == [])
        }
      }
    }

    @Test func `logctl commits what it has written, and leaves the group when it is interrupted`() async throws {
      try await withOrders { cluster, client in
        try await produce("a", "b", "c", with: client)
        let command = "consume --topic orders --group billing --timeout 60 --addr \(cluster.addresses)"
        let full = try await run("/bin/sh", ["-c", "'\(Products.path("logctl"))' \(command) >/dev/full"])
        #expect(full.status == 1 && full.errors.contains("no space left"), "\(full)")
        #expect(try await logctl("\(command) --limit 2") == "a\nb\n")
        let follower = try ChildProcess(
          Products.path("logctl"), "\(command) --follow".split(separator: " ").map(String.init))
        try await produce("d", with: client)
        try await eventually("logctl prints the rest") { follower.output == "c\nd\n" ? () : nil }
        follower.send(SIGINT)
        #expect(try await follower.ended() == 0, "\(follower.errors)")
        let listed = try await logctl("groups list", at: cluster.addresses)
        #expect(listed.split(whereSeparator: \.isWhitespace).suffix(4) == ["billing", "Empty", "0", "0"])
      }
    }
  }
}

extension ConsumedRecord {
  fileprivate var text: String { String(decoding: value ?? [], as: UTF8.self) }
}
