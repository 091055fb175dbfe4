import Foundation
import ProgLogClient
import TestSupport
import Testing

private func failure(of command: String, at addresses: String) async -> String {
  do { return "succeeded: " + (try await logctl(command, at: addresses)) } catch { return "\(error)" }
}

/// The files below the directories that have the text.
private func grep(_ text: String, in directories: [String]) async throws -> String {
  try await run("/usr/bin/grep", ["-rlaF", "--exclude=*.new", text] + directories).output
}

private let quick = ["--retention-interval", "100ms", "--max-store-bytes", "128KiB", "--max-record-bytes", "32KiB"]
private let ballast = (0..<300).map { "kept \($0) \(String(repeating: "x", count: 1000))\n" }.joined()

@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct HoldTests {
  @Test func `A hold outlasts a crash of all and a leader that was away, until it is ended`() async throws {
    try await LogdCluster.with(3, arguments: quick) { cluster in
      let addresses = cluster.addresses
      let away = cluster.others(than: try await cluster.leader())[0]
      try await away.crash()
      try await logctl("cluster hold --for 2h", at: addresses)
      try await logctl("topics create brief --retention-age 1s", at: addresses)
      try await logctl("produce --topic brief expired", at: addresses)
      for node in cluster.nodes where node.isRunning { try await node.crash() }
      for node in cluster.nodes { try await cluster.restart(node) }
      try await eventually("it leads") { try? await cluster.transferLeadership(to: away) }
      try await eventually("it has planned", every: .milliseconds(200)) {
        (try? await away.metric("proglog_log_live_bytes")) ?? 0 > 0 ? () : nil
      }
      #expect(try await away.metric("proglog_retention_held_until_timestamp_seconds") > 0)
      #expect(await failure(of: "log merge", at: addresses).contains("on hold until"))
      #expect(try await logctl("cluster status --format json", at: addresses).contains(#""reason":"requested""#))
      #expect(try await logctl("consume --topic brief", at: addresses) == "expired\n")
      #expect(away.count("retention and merges are on hold") == 1)

      try await logctl("cluster resume", at: addresses)
      try await eventually("it expires", every: .milliseconds(200)) {
        (try? await logctl("consume --topic brief", at: addresses)) == "" ? () : nil
      }
      #expect(try await !logctl("cluster status", at: addresses).contains("hold"))
      #expect(cluster.nodes.contains { $0.log.contains("end the hold on retention and merges") })
    }
  }

  @Test(.enabled(if: Python.isInstalled, "run 'make deps'"))
  func `A restored cluster keeps what has expired, until its hold is over`() async throws {
    let (s3, directory) = (try await S3Server(isFaulty: false), try TemporaryDirectory())
    let old = try await LogdProcess(
      dataDirectory: directory.file("old"),
      arguments: ["--archive-url", "s3://backups/a"], environment: s3.environment)
    try await logctl("produce expired", at: old.rpcAddress)
    #expect(try await old.stop() == 0)
    try await logctl("restore s3://backups/a --data-dir \(directory.file("new"))", environment: s3.environment)
    let new = try await LogdProcess(
      dataDirectory: directory.file("new"), arguments: quick + ["--retention-age", "1ms"])
    try await eventually("it says so") {
      (try? await logctl("cluster status", at: new.rpcAddress))?.contains("after a restore") == true ? () : nil
    }
    // Each change takes rounds of the leader in which retention would have run.
    for time in ["2d", "1d"] { try await logctl("cluster hold --for \(time)", at: new.rpcAddress) }
    #expect(try await logctl("consume", at: new.rpcAddress) == "expired\n")
    try await logctl("cluster hold --for 2s", at: new.rpcAddress)
    try await eventually("it expires", every: .milliseconds(200)) {
      (try? await logctl("consume", at: new.rpcAddress)) == "" ? () : nil
    }
    withExtendedLifetime((s3, directory)) {}
  }
}

@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct ErasureTests {
  /// Leaves a removed record of each kind among far more that stay.
  private func remove(_ word: String, at addresses: String, between: () async throws -> Void = {}) async throws {
    for topic in ["\(word)-gone", "\(word)-brief", "\(word)-keys --cleanup compact"] {
      try await logctl("topics create \(topic)", at: addresses)
    }
    for topic in ["gone", "brief", "keys --key k"] {
      try await logctl("produce --topic \(word)-\(topic) SECRET-\(word)", at: addresses)
    }
    try await between()
    try await logctl("produce --topic \(word)-keys --key k newer", at: addresses)
    try await logctl("topics delete \(word)-gone --purge --yes", at: addresses)
    try await logctl("topics alter \(word)-brief --retention-age 1s --yes", at: addresses)
    try await eventually("it expires", every: .milliseconds(200)) {
      // It fails if the record expires while it reads.
      (try? await logctl("consume --topic \(word)-brief", at: addresses)) == "" ? () : nil
    }
  }

  private func keep(at addresses: String) async throws {
    try await logctl("produce --quiet --max-batch-bytes 30000 --topic kept", at: addresses, input: ballast)
  }

  @Test func `log merge erases from segments and files, and waits for a member that is down`() async throws {
    try await LogdCluster.with(3, arguments: quick) { cluster in
      let (addresses, directories) = (cluster.addresses, cluster.nodes.map(\.dataDirectory))
      try await logctl("topics create kept", at: addresses)
      try await keep(at: addresses)
      try await remove("file", at: addresses) {
        try await keep(at: addresses)
        try await logctl("log merge", at: addresses)
      }
      let down = cluster.others(than: try await cluster.leader())[0]
      try await down.crash()
      try await remove("segment", at: addresses)
      #expect(try await grep("SECRET-file", in: directories).contains(".merged"))
      #expect(try await grep("SECRET-segment", in: directories).contains(".store"))
      try await eventually("only that member is left") {
        await failure(of: "log merge --wait 1s", at: addresses).contains("1s: waiting for \(down.name)") ? () : nil
      }
      try await cluster.restart(down)
      try await logctl("log merge", at: addresses)
      #expect(try await grep("SECRET", in: directories) == "")
      #expect(try await logctl("consume --topic kept", at: addresses) == ballast + ballast)
      #expect(try await logctl("consume --topic file-keys", at: addresses).contains("newer"))
    }
  }

  @Test func `An idle node erases within the deadline, and says when a hold keeps it from that`() async throws {
    let arguments = quick + ["--erase-within", "10s"]
    try await LogdCluster.with(1, arguments: arguments) { cluster in
      let (node, address) = (cluster.nodes[0], cluster.addresses)
      for command in ["topics create kept", "topics create gone"] {
        try await logctl(command, at: address)
      }
      try await keep(at: address)
      try await remove("idle", at: address)
      try await eventually("it is erased", every: .milliseconds(200)) {
        try await grep("SECRET", in: [node.dataDirectory]).isEmpty ? () : nil
      }
      for command in ["cluster hold", "produce --topic gone SECRET", "topics delete gone --yes"] {
        try await logctl(command, at: address)
      }
      try await eventually("it is overdue", every: .milliseconds(200)) {
        try await node.metric("proglog_erasure_overdue") == 1 && node.log.contains("the hold keeps removed") ? () : nil
      }
      #expect(try await logctl("cluster status", at: address).contains("! erasure is overdue: the hold keeps"))
      #expect(try await !grep("SECRET", in: [node.dataDirectory]).isEmpty)
      try await logctl("cluster resume", at: address)
      try await eventually("all is well", every: .milliseconds(200)) {
        try await node.metric("proglog_erasure_overdue") == 0 ? () : nil
      }
      #expect(try await grep("SECRET", in: [node.dataDirectory]) == "")
    }
  }

  @Test func `A deadline within the archive's retention is refused`() async throws {
    let result = try await run(Products.path("logd"), ["--archive-url", "s3://backups/a", "--erase-within", "7d"])
    #expect(result.status != 0 && result.errors.contains("the archive keeps records for"))
  }
}
