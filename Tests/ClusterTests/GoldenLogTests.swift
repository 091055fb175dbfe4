import Foundation
import LogFormat
import TestSupport
import Testing

/// Data directories that each version of the format left, as clusters of one. A server raises each as it starts.
@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct GoldenLogTests {
  private static let golden = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Golden")
  private static let settings = [
    "--node-name", "golden", "--max-store-bytes", "4KiB", "--max-record-bytes", "1KiB", "--max-batch-bytes", "1KiB",
    "--preallocation-bytes", "4KiB",
  ]

  private static let records: [String] =
    (1...60).flatMap { group in (1...6).map { "record \(group)-\($0), of the first version of the format" } } + ["last"]

  /// Copies a directory, and gives it the hold that a restore begins with. Otherwise its groups would expire as the files grow older.
  private func copyWithHold(_ name: String, to data: String) throws {
    try FileManager.default.copyItem(atPath: Self.golden.appending(path: name).path, toPath: data)
    try Data("hold restored 0 0 0\ncrc32c 3286628484\n".utf8).write(to: URL(filePath: "\(data)/retention"))
  }

  private func consume(_ node: LogdProcess, from offset: Int) async throws -> [String] {
    let result = try await runLogctl(["consume", "--addr", node.rpcAddress, "--from", "\(offset)"])
    #expect(result.status == 0, "\(result.errors)")
    return result.output.split(separator: "\n").map(String.init)
  }

  /// Waits until the node is ready, and expects it to have raised its version by itself.
  private func awaitRaise(of node: LogdProcess, flags: String = "") async throws {
    try await eventually("the node is ready") { () -> Void? in
      let probe = try await run("/usr/bin/curl", ["-fsS", "--max-time", "60", "http://\(node.opsAddress)/readyz"])
      return probe.status == 0 ? () : nil
    }
    let status = try await logctl("cluster status --format json \(flags)", at: node.rpcAddress)
    #expect(status.contains("\"cluster_version\":\(ClusterVersion.oldestServed.rawValue)"), "\(status)")
  }

  /// Expects a queue to deliver the oldest record of `orders`, and the hold to have moved into the log.
  private func expectQueueAndHold(at node: LogdProcess, flags: String = "", data: String) async throws {
    let address = node.rpcAddress
    try await logctl("queues create packers --topic orders \(flags)", at: address)
    let work = "queues work packers --limit 1 --addr \(address) --timeout 60 \(flags) -- cat"
    #expect(try await logctl(work).hasPrefix("order 1"))
    try await eventually("the hold is in the log") {
      (try? await logctl("log dump \(data)"))?.contains(" holds ") == true ? () : nil
    }
    #expect(try await logctl("cluster status \(flags)", at: address).contains("after a restore"))
  }

  /// Closed, and killed in the middle of its last segment. Each has 297 records from offset 64 on, since retention removed the first segment.
  @Test("a log of version 1 is read, written and restarted, and takes topics", arguments: ["closed", "killed"])
  func versionOne(name: String) async throws {
    let directory = try TemporaryDirectory()
    let data = directory.file("data")
    try FileManager.default.copyItem(atPath: Self.golden.appending(path: "1/\(name)").path, toPath: data)
    let verified = try await runLogctl(["log", "verify", data])
    #expect(verified.status == 0, "\(verified.output)\(verified.errors)")

    var expected = Array(Self.records[64...])
    let rounds: [[(command: String, output: String)]] = [
      [], [],
      [
        ("topics create orders", "has 1 partition"),
        ("produce --topic orders chair", "0\t0"),
      ], [("consume --topic orders", "chair")],
    ]
    for (round, steps) in rounds.enumerated() {
      let node = try await LogdProcess(dataDirectory: data, arguments: Self.settings)
      try await awaitRaise(of: node)
      #expect(try await consume(node, from: 64) == expected)
      let appended = try await runLogctl(["produce", "--addr", node.rpcAddress, "round \(round)"])
      #expect(appended.output == "\(64 + expected.count)\n", "\(appended.errors)")
      expected.append("round \(round)")
      for (command, output) in steps {
        let arguments = command.split(separator: " ").map(String.init) + ["--addr", node.rpcAddress]
        let result = try await runLogctl(arguments)
        #expect(result.output.hasSuffix(output + "\n"), "\(command): \(result.errors)")
      }
      #expect(try await node.stop() == 0)
    }
  }

  /// Killed, with merged files and segments. `state` is compacted, and group `billing` has read 7 of `orders`.
  @Test("a log of version 2 has its topics and groups, and goes on")
  func versionTwo() async throws {
    let directory = try TemporaryDirectory()
    let data = directory.file("data")
    try copyWithHold("2/killed", to: data)
    let node = try await LogdProcess(dataDirectory: data, arguments: Self.settings)
    try await awaitRaise(of: node)
    func logctl(_ arguments: String...) async throws -> [String] {
      let result = try await runLogctl(arguments + ["--addr", node.rpcAddress])
      #expect(result.status == 0, "\(arguments): \(result.errors)")
      return result.output.split(separator: "\n").map {
        $0.split(whereSeparator: \.isWhitespace).joined(separator: " ")
      }
    }
    #expect(try await consume(node, from: 0) == (1...40).map { "value \($0)" })
    #expect(try await logctl("consume", "--topic", "orders", "--print", "key") == (1...40).map { "k\($0) order \($0)" })
    let state = try await logctl("consume", "--topic", "state")
    #expect(state.count < 40 && state.last == "state 40")
    #expect(try await logctl("groups", "describe", "billing").last?.hasPrefix("orders 0 7 40 33") == true)
    #expect(try await logctl("produce", "--topic", "orders", "more") == ["0 40"])
    try await expectQueueAndHold(at: node, data: data)
    #expect(try await node.stop() == 0)
  }

  /// Killed, with an entry of each kind that version 3 adds, before and after its last checkpoint. The oldest records of `orders` are
  /// only in `bucket`, which has the archive too.
  @Test(
    "a log of version 3 has its tables and its stored records, and so has its archive",
    .enabled(if: Python.isInstalled, "run 'make deps'"), arguments: [false, true])
  func versionThree(isRestored: Bool) async throws {
    let s3 = try await S3Server(isFaulty: false, objects: Self.golden.appending(path: "3/bucket").path)
    let directory = try TemporaryDirectory()
    let data = directory.file("data")
    if isRestored {
      try await logctl("restore s3://backups/logs --data-dir \(data)", environment: s3.environment)
    } else {
      try copyWithHold("3/killed", to: data)
    }
    #expect(try await logctl("log verify \(data)").contains("in object storage only"))
    // Only a cluster with TLS shows its ACLs.
    let security = try await ClusterSecurity()
    defer { withExtendedLifetime(security) {} }
    try (ClusterSecurity.policy + "p, root, *, admin\n").write(
      toFile: security.policyFile, atomically: true, encoding: .utf8)
    let root = try await security.authority.issueAdmin("root").flags.joined(separator: " ")
    let arguments = try await Self.settings + security.arguments(of: "golden", host: "127.0.0.1")
    let node = try await LogdProcess(
      dataDirectory: data, arguments: arguments + ["--archive-url", "s3://backups/logs"], environment: s3.environment)
    try await awaitRaise(of: node, flags: root)
    let orders = (1...300).map { "order \($0) \(String(repeating: "x", count: 100))\n" }.joined()
    #expect(try await logctl("consume --topic orders \(root)", at: node.rpcAddress) == orders)
    let expected = [
      ("consume --topic undeleted", "back"), ("consume --topic copied", "copy 3"),
      ("produce --topic promoted more", "0\t3"),
      ("users list", "ann"), ("acl list", "User:ann"), ("cluster limits", "100000"),
      ("groups describe billing", "orders"),
      ("groups describe assigned", "orders"), ("produce --topic orders more", "0\t300"),
    ]
    for (command, part) in expected {
      let output = try await logctl("\(command) \(root)", at: node.rpcAddress)
      #expect(output.contains(part), "\(command): \(output)")
    }
    let refusal = await #expect(throws: NeverHappened.self) {
      try await logctl("produce --topic copied more \(root)", at: node.rpcAddress)
    }
    #expect(refusal?.description.contains("logctl mirror promote old") == true)
    try await expectQueueAndHold(at: node, flags: root, data: data)
    #expect(try await node.stop() == 0)
  }

  /// Group `wide` has offset 1 in 300 partitions, with so much metadata that the tables are in a file of their own.
  @Test("a log of version 3 has the tables of its state file")
  func stateFile() async throws {
    let directory = try TemporaryDirectory()
    let data = directory.file("data")
    try copyWithHold("3/large", to: data)
    let node = try await LogdProcess(dataDirectory: data, arguments: Self.settings)
    try await awaitRaise(of: node)
    let rows = try await logctl("groups describe wide", at: node.rpcAddress).split(separator: "\n")
    #expect(rows.count { $0.hasPrefix("wide ") && $0.split(separator: " ")[2] == "1" } == 300)
    #expect(try await node.stop() == 0)
  }
}
