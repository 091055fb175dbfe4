import Archive
import Foundation
import NIOCore
import S3
import TestSupport
import Testing

/// The bucket has the only copy of old records, and is not trusted with them.
extension ReplicationTests.MergeTests {
  /// The folder `s3://backups/logs`, as somebody with its keys changes it.
  private struct Bucket {
    static let arguments = tiered + ["--archive-url", "s3://backups/logs"]

    let s3: S3Server

    private func with<Result>(_ body: (S3Store) async throws -> Result) async throws -> Result {
      let environment: S3Location.Environment = { [variables = s3.environment] in variables[$0] }
      return try await S3Store.with(S3Location("s3://backups/logs", environment), environment: environment, body)
    }

    func keys(in folder: String) async throws -> [String] {
      try await with { try await $0.list("") }.keys.filter { $0.contains("/\(folder)/") }.sorted()
    }

    /// nil: there is no such object.
    func get(_ key: String) async throws -> [UInt8]? {
      try await with { store in
        guard let bytes = try await store.list(key)[key] else { return nil }
        return Array(try await store.get(key, 0..<bytes).readableBytesView)
      }
    }

    func set(_ key: String, to bytes: [UInt8]?) async throws {
      try await with { store in
        guard let bytes else { return try await store.delete(key) }
        try await store.put(key, bytes: UInt64(bytes.count)) { _ in ByteBuffer(bytes: bytes) }
      }
    }

    /// - Returns: the object as it was.
    func flipBit(of key: String) async throws -> [UInt8] {
      let sound = try #require(try await get(key))
      var damaged = sound
      damaged[1000] ^= 1
      try await set(key, to: damaged)
      return sound
    }
  }

  private static func lines(_ numbers: Range<Int>) -> String {
    numbers.map { "\($0) \(String(repeating: "x", count: 2000))\n" }.joined()
  }

  private static let produce = "produce --quiet --max-batch-bytes 30000 --topic"

  @Test func `A faulty object is repaired from a disk or from entries, and a node without an archive gets no vote`()
    async throws
  {
    let (bucket, directory) = (Bucket(s3: try await S3Server(isFaulty: false)), try TemporaryDirectory())
    try await LogdCluster.with(3, arguments: Bucket.arguments, environment: bucket.s3.environment) { cluster in
      @discardableResult func ask(_ command: String, input: String = "") async throws -> String {
        try await ClusterTests.logctl(command, at: cluster.addresses, input: input)
      }
      try await ask("topics create audits")
      _ = try await eventually("the archive has a base", every: .milliseconds(200)) {
        try await bucket.keys(in: "bases").first
      }
      try await ask("\(Self.produce) audits", input: Self.lines(0..<100))
      try await eventually("a file is stored", every: .milliseconds(200)) {
        try await ask("log status").contains("object storage has") ? () : nil
      }
      let key = try #require(try await bucket.keys(in: "files").first)
      let sound = try await bucket.flipBit(of: key)
      try await ask("\(Self.produce) audits", input: Self.lines(100..<600))
      let name = try #require(key.split(separator: "/").last)
      try await eventually("all have evicted the file") {
        cluster.nodes.contains { FileManager.default.fileExists(atPath: "\($0.dataDirectory)/\(name)") } ? nil : ()
      }
      #expect(try await bucket.get(key) == sound)

      try await bucket.set(key, to: nil)
      try await eventually("it is rebuilt", every: .milliseconds(200)) { try await bucket.get(key) == sound ? () : nil }
      #expect(try await ask("consume --topic audits") == Self.lines(0..<600))
      let verified = try await eventually("no finding is left", every: .milliseconds(500)) {
        try? await ask("log verify")
      }
      #expect(verified.contains("files in object storage"))

      let stranger = ClusterNode(name: "node-9", place: .loopback, dataDirectory: directory.path, arguments: [])
      try await stranger.start(cluster.joining)
      let status = try await eventually("the status names it", every: .milliseconds(500)) {
        let text = try await runLogctl(["cluster", "status", "--addr", cluster.addresses]).output
        return text.contains("node-9 is not a full copy: it has no --archive-url") ? text : nil
      }
      #expect(
        status.contains("archive-url differs") && status.lines(containing: "node-9").first?.contains("learner") == true)
      #expect(try await stranger.get("\(stranger.opsAddress)/readyz").hasSuffix("503"))
      try await stranger.crash()
    }
    withExtendedLifetime(directory) {}
  }

  @Test func `A damaged object stays in the status until it is back, and a restore can do without it`() async throws {
    let (bucket, directory) = (Bucket(s3: try await S3Server(isFaulty: false)), try TemporaryDirectory())
    func start(_ name: String, _ arguments: [String] = Bucket.arguments) async throws -> LogdProcess {
      try await LogdProcess(
        dataDirectory: directory.file(name), arguments: arguments, environment: bucket.s3.environment)
    }
    func logctl(_ command: String, at node: LogdProcess? = nil) async throws -> (status: Int32, text: String) {
      let arguments = command.split(separator: " ").map(String.init) + (node.map { ["--addr", $0.rpcAddress] } ?? [])
      let result = try await runLogctl(arguments, environment: bucket.s3.environment)
      return (result.status, result.output + result.errors)
    }
    func awaitStatus(of node: LogdProcess, _ what: String, _ matches: (String) -> Bool) async throws {
      try await eventually(what, every: .milliseconds(200)) {
        matches(try await logctl("log status", at: node).text) ? () : nil
      }
    }
    var node = try await start("data")
    for topic in ["audits", "other"] {
      try await ClusterTests.logctl("topics create \(topic)", at: node.rpcAddress)
      try await ClusterTests.logctl("\(Self.produce) \(topic)", at: node.rpcAddress, input: Self.lines(0..<300))
    }
    let key = try await eventually("the first file is evicted", every: .milliseconds(200)) {
      try await bucket.keys(in: "files").first.flatMap { key in
        FileManager.default.fileExists(atPath: directory.file("data/" + key.split(separator: "/")[2])) ? nil : key
      }
    }
    // As when they have expired. The leader uploads a new one.
    let bases = try await bucket.keys(in: "bases")
    for base in bases { try await bucket.set(base, to: nil) }
    _ = try await eventually("there is a new base", every: .milliseconds(200)) {
      try await bucket.keys(in: "bases").first
    }
    let sound = try await bucket.flipBit(of: key)

    let verified = try await logctl("log verify", at: node)
    #expect(verified.status == 1 && verified.text.contains("topic audits partition 0 offsets 0 to "))
    try await awaitStatus(of: node, "the leader gives up") { $0.contains("cannot repair it") }
    #expect(try await node.stop() == 0)
    #expect(try await logctl("log verify \(directory.file("data"))").status == 1)
    node = try await start("data")
    try await awaitStatus(of: node, "the finding is kept") { $0.contains("is damaged") && $0.contains("topic audits") }

    try await bucket.set(key, to: nil)
    let refused = try await logctl("restore s3://backups/logs --data-dir \(directory.file("restored"))")
    #expect(refused.status == 1 && refused.text.contains("lacks topic audits partition 0 offsets 0 to "))
    #expect(try await logctl("restore s3://backups/logs --topic audits --as lacking", at: node).status == 1)
    #expect(try await logctl("restore s3://backups/logs --topic other --as whole", at: node).status == 0)
    let skipped = try await logctl(
      "restore s3://backups/logs --full --skip-missing --data-dir \(directory.file("restored"))")
    let last = try #require(
      skipped.text.firstMatch(of: /missing: topic audits partition 0 offsets 0 to (\d+)/).flatMap { Int($0.1) })
    let restored = try await start("restored", [])
    #expect(
      try await ClusterTests.logctl("consume --topic audits", at: restored.rpcAddress) == Self.lines(last + 1..<300))
    #expect(try await ClusterTests.logctl("consume --topic other", at: restored.rpcAddress) == Self.lines(0..<300))

    try await bucket.set(key, to: sound)
    try await awaitStatus(of: node, "the finding ends") {
      $0.contains("object storage has") && !$0.contains("topic audits")
    }
    #expect(try await ClusterTests.logctl("consume --topic audits", at: node.rpcAddress) == Self.lines(0..<300))
    withExtendedLifetime((restored, directory)) {}
  }
}
