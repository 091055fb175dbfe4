import Foundation
import ProgLogClient
import TestSupport
import Testing

extension ReplicationTests {
  /// Programs that speak Kafka's protocol, as people have them.
  /// The checks themselves are in Python, beside the clients; docs/using/kafka.md says which.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct KafkaTests {
    private static let timeout = Duration.seconds(900)

    private func withOrders(
      nodes: Int = 3, keepsLeader: Bool = true, _ variables: [String: String] = [:], security: ClusterSecurity? = nil,
      _ body: (LogdCluster, _ addresses: String) async throws -> Void
    ) async throws {
      let admin = try await security?.authority.issueAdmin("admin").flags ?? []
      // A busy machine is no reason for an election where the test speaks to one leader.
      let arguments = keepsLeader ? ["--election-timeout", "10s"] : []
      try await LogdCluster.with(
        nodes, arguments: arguments, environment: variables, security: security
      ) {
        cluster in
        let command = ["topics", "create", "orders", "--partitions", "3"]
        let result = try await runLogctl(command + ["--addr", cluster.addresses] + admin)
        try #require(result.status == 0, "\(result.errors)")
        try await body(cluster, cluster.nodes.map { "\($0.host):9092" }.joined(separator: ","))
      }
    }

    private func start(
      _ script: String, _ addresses: String, _ variables: [String: String] = [:]
    ) throws -> ChildProcess {
      let common = ["BROKERS": addresses, "LOGCTL": Products.path("logctl")]
      return try ChildProcess(
        Python.path, ["-B", "\(Python.scripts)/kafka_\(script).py"], environment: common.merging(variables) { $1 })
    }

    /// Thrown and not recorded, for then the cluster tells what its nodes have logged.
    private func expectSuccess(of client: ChildProcess) async throws {
      guard try await client.ended(within: Self.timeout) == 0 else {
        throw NeverHappened(
          description: "the client ended with \(client.output.suffix(200))\(client.errors.suffix(6000))")
      }
      if let summary = client.output.split(whereSeparator: \.isNewline).last { print(summary) }
    }

    @Test(.enabled(if: TestLength.isFull, "set PROGLOG_LONG_TESTS=1"))
    func `Clients in other languages and whole programs get what Kafka promises`() async throws {
      try await withOrders { _, addresses in try await expectSuccess(of: start("programs", addresses)) }
    }

    @Test(arguments: [0, 1])
    func `Certificates and passwords get what the rules and limits allow`(ioThreads: Int) async throws {
      let (security, directory) = (try await ClusterSecurity(), try TemporaryDirectory())
      let files = [
        "LOGD_KAFKA_USERS_FILE": directory.file("users.yaml"), "LOGD_LIMITS_FILE": directory.file("limits.yaml"),
        "LOGD_IO_THREADS": "\(ioThreads)",
      ]
      try await withOrders(nodes: 1, files, security: security) { cluster, addresses in
        let variables = files.merging([
          "CERTIFICATES": security.authority.directory.path, "POLICY": security.policyFile,
        ]) { $1 }
        let client = try start("security", addresses, variables)
        // Unasked, the node would take up to ten seconds to read each file that the client writes.
        try await eventually("the client ends", within: Self.timeout, every: .milliseconds(500)) { () -> Void? in
          cluster.nodes[0].send(SIGHUP)
          return client.isRunning ? nil : ()
        }
        try await expectSuccess(of: client)
      }
      withExtendedLifetime(directory) {}
    }

    @Test func `With I/O threads and TLS, members open their data lanes, and each creates a topic on its first use`()
      async throws
    {
      let security = try await ClusterSecurity()
      try (0..<3).map { "p, ann, new-\($0), produce\n" }.joined().appending("p, ann, other, consume\n")
        .write(toFile: security.policyFile, atomically: true, encoding: .utf8)
      let ann = try await security.authority.issueClient("ann")
      let options = [
        "security.protocol=ssl", "ssl.ca.location=\(ann.authorities)", "ssl.certificate.location=\(ann.certificate)",
        "ssl.key.location=\(ann.key)",
      ].map { "-X\($0)" }
      try await withOrders(["LOGD_KAFKA_AUTO_CREATE": "4", "LOGD_IO_THREADS": "1"], security: security) { cluster, _ in
        let gauge = #"proglog_peer_connections{direction="dialed",lane="data"}"#
        for node in cluster.nodes {
          try await eventually("\(node.name) has dialed both") { try await node.metric(gauge) == 2 ? () : nil }
        }
        for (number, node) in cluster.nodes.enumerated() {
          for (topic, partitions) in [("new-\(number)", 4), ("other", 0)] {
            let listed = try await run("/usr/bin/kcat", ["-b", node.host, "-L", "-m", "60", "-t", topic] + options)
            #expect(listed.output.contains("topic \"\(topic)\" with \(partitions) partitions"), "\(listed)")
          }
          try await eventually("\(node.host) names the client in the administration log") {
            node.log.lines(containing: "create topic new-\(number) with 4 partitions on its first use").first {
              LogdProcess.logLine("administration: done", in: String($0))?["subject"] == "ann"
            }
          }
        }
      }
    }

    @Test func `Deleted records stay deleted through a crash of all nodes, and the client library keeps its place`()
      async throws
    {
      try await withOrders(nodes: 1) { cluster, addresses in
        let script = """
          from kafka_support import *
          write(new_topic(name="short"), "abcd")
          admin = AdminClient(settings())
          only(admin.delete_records([confluent_kafka.TopicPartition("short", 0, 2)]))
          """
        try await expectSuccess(
          of: ChildProcess(
            Python.path, ["-Bc", script], environment: ["BROKERS": addresses, "PYTHONPATH": Python.scripts]))
        for expected in ["c", "d"] {
          try await cluster.nodes[0].crash()
          try await cluster.restart(cluster.nodes[0])
          var configuration = ClientConfiguration(seeds: [try NodeAddress(parsing: cluster.addresses)])
          configuration.timeout = .seconds(60)
          try await ProgLogClient.withClient(configuration) { client in
            let offsets = try await client.committedOffsets(group: "reader", topic: "short")
            var read: [ConsumedRecord] = []
            for try await record in client.consume(topic: "short", from: .earliest, continuing: offsets, limit: 1) {
              read.append(record)
            }
            #expect(read.map(\.value) == [Array(expected.utf8)])
            try await client.commit(read, group: "reader")
          }
        }
      }
    }

    @Test func `A node that does not know its cluster yet describes none`() async throws {
      try await withOrders(nodes: 1) { cluster, _ in
        let stranger = cluster.makeNode()
        try await stranger.start(["--membership", "managed"] + cluster.joining)
        try await eventually("it refuses") { () -> Void? in
          let listed = try await run("/usr/bin/kcat", ["-b", stranger.host, "-L", "-m", "1"])
          #expect(listed.status != 0)
          return stranger.log.contains("this node is starting") ? () : nil
        }
      }
    }

    @Test func `kcat lists the cluster, and writes and reads with each codec`() async throws {
      try await withOrders { cluster, addresses in
        func kcat(_ arguments: [String], input: String = "") async throws -> String {
          let result = try await run("/usr/bin/kcat", ["-b", addresses] + arguments, input: Data(input.utf8))
          #expect(result.status == 0, "\(arguments): \(result.errors)")
          return result.output
        }
        let list = try await kcat(["-L"])
        #expect(list.contains("3 brokers") && list.contains("topic \"orders\" with 3 partitions"), "\(list)")
        for node in cluster.nodes { #expect(list.contains("at \(node.host):9092"), "\(list)") }
        let lines = (0..<2000).map { "line \($0)\n" }.joined()
        for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
          _ = try await kcat(["-P", "-t", "orders", "-p", "1", "-z", codec], input: lines)
        }
        #expect(try await kcat(["-C", "-t", "orders", "-p", "1", "-e", "-q"]) == String(repeating: lines, count: 5))
        // Ours read what Kafka's wrote, and the other way round.
        let ours = try await runLogctl(["consume", "--topic", "orders", "--addr", cluster.addresses])
        #expect(ours.output == String(repeating: lines, count: 5), "\(ours.errors)")
        _ = try await kcat(["-P", "-t", "log"], input: "one\ntwo\n")
        #expect(try await kcat(["-C", "-t", "log", "-e", "-q"]) == "one\ntwo\n")
      }
    }

    @Test func `While leaders die, nothing is lost or doubled, transactions are whole, and nobody rebalances`()
      async throws
    {
      let rounds = ProcessInfo.processInfo.environment["PROGLOG_CLUSTER_ROUNDS"].flatMap { Int($0) } ?? 3
      try await withOrders(keepsLeader: false) { cluster, addresses in
        let clients = try start("failover", addresses)
        for round in 1...rounds {
          try await eventually("round \(round)", within: Self.timeout) {
            clients.output.contains("round \(round)\n") || !clients.isRunning ? () : nil
          }
          guard clients.isRunning else { break }
          let leader = try await cluster.leader()
          try await leader.crash()
          try await cluster.restart(leader)
          clients.send(round < rounds ? SIGUSR1 : SIGUSR2)
        }
        try await expectSuccess(of: clients)
      }
    }
  }
}
