import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// `logctl mirror` and `logctl restore --topic`, with another ProgLog as the source.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct MirrorTests {
    private static let anyKafkaPort = ["--kafka-port", "0"]

    private func kafkaAddress(in log: String) throws -> String {
      try #require(LogdProcess.logLine("serving Kafka's clients", in: log)?["kafka_addr"])
    }

    private func refusal(of command: String, at addresses: String) async -> String {
      await #expect(throws: NeverHappened.self) { try await logctl(command, at: addresses) }?.description ?? ""
    }

    @discardableResult
    private func python(_ step: String, at brokers: String) async throws -> String {
      let result = try await run(
        Python.path, ["\(Python.scripts)/kafka_mirror.py", step], environment: ["BROKERS": brokers])
      try #require(result.status == 0, "\(step): \(result.errors)")
      return result.output
    }

    @Test func `Topics and groups move with their offsets, through kills of the copier and the leader`() async throws {
      let directory = try TemporaryDirectory()
      let source = try await LogdProcess(dataDirectory: directory.path, arguments: ["--kafka-port", "0"])
      let old = try kafkaAddress(in: source.child.errors)
      try await python("create", at: old)
      try await LogdCluster.with(3, arguments: Self.anyKafkaPort) { cluster in
        let mirror = "old --from \(old) --topics shop.*"
        #expect(try await logctl("mirror check \(mirror)", at: cluster.addresses).contains("2 topics, 3 partitions"))
        #expect(try await logctl("topics list", at: cluster.addresses).lines(containing: "shop").isEmpty)
        func startCopier() throws -> ChildProcess {
          let words = "mirror run \(mirror) --addr \(cluster.addresses) --timeout 60".split(separator: " ")
          return try ChildProcess(Products.path("logctl"), words.map(String.init))
        }
        var copier = try startCopier()
        try await eventually("the copier is up to date") { copier.output.contains("up to date") ? () : nil }
        #expect(
          await refusal(of: "produce --topic shop.orders a", at: cluster.addresses).contains("mirror promote old"))

        let leader = try await cluster.leader()
        try await leader.crash()
        try await python("write", at: old)
        copier.send(SIGKILL)
        try await cluster.restart(leader)
        copier = try startCopier()
        try await eventually("the group is ready", every: .milliseconds(300)) {
          (try? await logctl("mirror status old", at: cluster.addresses))?.contains("ready to move") == true ? () : nil
        }
        let promotion = try await logctl("mirror promote old --quiet-period 0", at: cluster.addresses)
        #expect(promotion == "promoted 2 topics: start their producers here\n")

        let new = try kafkaAddress(in: try await cluster.leader().log)
        #expect(try await python("read", at: new) == python("read", at: old))
        let read = "consume --topic shop.orders --partition 1 --format json"
        #expect(try await logctl(read, at: cluster.addresses) == logctl(read, at: source.rpcAddress))
        try await logctl("produce --topic shop.orders a", at: cluster.addresses)
        try await logctl("produce --topic shop.orders forgotten", at: source.rpcAddress)
        #expect(await refusal(of: "mirror status old", at: cluster.addresses).contains("after the promotion"))
        copier.send(SIGTERM)
        #expect(try await copier.ended() == 0)
      }
    }

    @Test func `Queues move with their starts, and then show in metrics and in the status`() async throws {
      let directory = try TemporaryDirectory()
      let source = try await LogdProcess(dataDirectory: directory.file("old"), arguments: Self.anyKafkaPort)
      let node = try await LogdProcess(dataDirectory: directory.file("new"), arguments: Self.anyKafkaPort)
      let environment = [
        "LOGCTL": Products.path("logctl"), "BROKERS": try kafkaAddress(in: source.child.errors),
        "SOURCE": source.rpcAddress,
        "TARGET": node.rpcAddress, "OPS": node.opsAddress,
      ]
      let result = try await run(
        Python.path, ["-B", "\(Python.scripts)/mirror_queues.py"], environment: environment, within: .seconds(600))
      #expect(result.status == 0, "\(result.errors)")
      #expect(try await [source.stop(), node.stop()] == [0, 0])
    }

    @Test func `A mirror whose only topic is refused says why`() async throws {
      let directory = try TemporaryDirectory()
      let source = try await LogdProcess(dataDirectory: directory.file("old"), arguments: Self.anyKafkaPort)
      let node = try await LogdProcess(dataDirectory: directory.file("new"), arguments: Self.anyKafkaPort)
      for address in [source.rpcAddress, node.rpcAddress] { try await logctl("topics create taken", at: address) }
      let old = try kafkaAddress(in: source.child.errors)
      let words = "mirror run old --from \(old) --topics taken --addr \(node.rpcAddress) --timeout 60"
      let copier = try ChildProcess(Products.path("logctl"), words.split(separator: " ").map(String.init))
      try await eventually("the leader has the cause", every: .milliseconds(300)) {
        await refusal(of: "mirror status old", at: node.rpcAddress).contains("is not of this mirror") ? () : nil
      }
      copier.send(SIGTERM)
      #expect(try await copier.ended() == 0)
      #expect(try await [source.stop(), node.stop()] == [0, 0])
    }

    @Test func `One topic comes back from a backup, beside the one that is there now`() async throws {
      let (s3, directory) = (try await S3Server(isFaulty: false), try TemporaryDirectory())
      let arguments = Self.anyKafkaPort + ["--archive-url", "s3://backups/logs", "--archive-interval", "1h"]
      var node = try await LogdProcess(dataDirectory: directory.path, arguments: arguments, environment: s3.environment)
      try await python("create", at: try kafkaAddress(in: node.child.errors))
      let before = try await logctl("consume --topic shop.orders --partition 0 --format json", at: node.rpcAddress)
      #expect(try await node.stop() == 0)
      node = try await LogdProcess(dataDirectory: directory.path, arguments: Self.anyKafkaPort)
      try await logctl("produce --topic shop.orders --partition 0 later", at: node.rpcAddress)

      let restore = "restore s3://backups/logs --topic shop.orders"
      #expect(await refusal(of: restore, at: node.rpcAddress).contains("another name with --as"))
      try await logctl("\(restore) --as shop.old", at: node.rpcAddress, environment: s3.environment)
      let after = try await logctl("consume --topic shop.old --partition 0 --format json", at: node.rpcAddress)
      #expect(!before.isEmpty && after == before.replacing("shop.orders", with: "shop.old"))

      try await logctl("topics delete shop.old --yes", at: node.rpcAddress)
      try await logctl("\(restore) --as shop.old", at: node.rpcAddress, environment: s3.environment)
      #expect(try await logctl("consume --topic shop.old --partition 0 --format json", at: node.rpcAddress) == after)
    }
  }
}
