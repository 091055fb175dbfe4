import Foundation
import TestSupport
import Testing

/// The page of `logctl console`.
@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct ConsoleTests {
  private struct State: Decodable {
    struct Cluster: Decodable {
      struct Member: Decodable {
        var name: String
        var leader: Bool
      }
      var working: Bool
      var members: [Member]
    }
    var cluster: Cluster?
    var notes: [String]
  }

  private func get(_ url: String) async throws -> (status: String, body: Data) {
    let result = try await run("/usr/bin/curl", ["--silent", "--max-time", "60", "--write-out", "\n%{http_code}", url])
    let end = try #require(result.output.lastIndex(of: "\n"))
    return (String(result.output[result.output.index(after: end)...]), Data(result.output[..<end].utf8))
  }

  @Test("it shows the cluster below a secret address, tells of a lost server, and ends with Ctrl-C")
  func page() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"), arguments: ["--bootstrap"])
    let console = try ChildProcess(
      Products.path("logctl"), ["console", "--addr", node.rpcAddress] + longTimeoutFlags)
    let url = try await eventually("the page has an address") { () -> String? in
      let line = console.output.split(separator: "\n").first.map(String.init)
      return line?.hasPrefix("http://127.0.0.1:") == true ? line : nil
    }
    let secret = try #require(url.split(separator: "/").last)
    #expect(secret.count == 32)
    #expect(try await get(url).status == "200")
    for other in [url.replacing(secret, with: ""), url.replacing(secret, with: String(repeating: "0", count: 32))] {
      #expect(try await get(other + "state").status == "404")
    }

    let state = try await eventually("the cluster works") { () -> State? in
      let state = try JSONDecoder().decode(State.self, from: await get(url + "state").body)
      return state.cluster?.working == true ? state : nil
    }
    #expect(state.cluster?.members.map(\.leader) == [true] && state.notes == [])

    try await node.crash()
    let notes = try await eventually("the page says that no server answers") { () -> [String]? in
      let state = try JSONDecoder().decode(State.self, from: await get(url + "state").body)
      return state.cluster == nil ? state.notes : nil
    }
    #expect(notes.count == 1 && notes.allSatisfy { $0.contains(node.rpcAddress) }, "\(notes)")
    console.send(SIGINT)
    #expect(try await console.ended() == 0, "\(console.errors)")
  }

  /// The checks are in Python, beside the browser's driver and Kafka's client.
  @Test(.enabled(if: Python.isInstalled, "run 'make deps'"))
  func `It works in a browser, with the caller's own rights`() async throws {
    try await runInBrowser(
      "console_browser.py", nodes: TestLength.isFull ? 3 : 1, records: TestLength.isFull ? 1_000_000 : 5000)
  }

  @Test(
    .enabled(if: Python.isInstalled && TestLength.isFull, "set PROGLOG_LONG_TESTS=1"), .serialized,
    arguments: ["haproxy", "nginx"])
  func `It works where only a balancer can be reached`(balancer: String) async throws {
    try await runInBrowser("console_behind.py", [balancer], nodes: 3, records: 5000)
  }

  private func runInBrowser(_ script: String, _ arguments: [String] = [], nodes: Int, records: Int) async throws {
    async let archive = S3Server(isFaulty: false)
    let security = try await ClusterSecurity()
    let rights = [
      "shop.data, consume", "shop.readers, consume", "shop.writer, produce", "shop.orders, consume",
      "shop.retries, consume", "shop.retries, produce",
    ]
    try rights.map { "p, ann, \($0)\n" }.joined()
      .write(toFile: security.policyFile, atomically: true, encoding: .utf8)
    _ = try await security.authority.issueAdmin("admin")
    _ = try await security.authority.issueClient("ann")
    let (s3, url) = (try await archive, "s3://backups/console")
    try await LogdCluster.with(
      nodes, arguments: ["--archive-url", url, "--election-timeout", "10s"],
      environment: s3.environment, security: security
    ) { cluster in
      let environment = s3.environment.merging([
        "SERVERS": cluster.addresses, "BROKERS": "\(cluster.nodes[0].host):9092", "LOGCTL": Products.path("logctl"),
        "CERTIFICATES": security.authority.directory.path, "ARCHIVE": url,
        "RECORDS": "\(records)",
      ]) { $1 }
      let result = try await run(
        Python.path, ["-B", "\(Python.scripts)/\(script)"] + arguments, environment: environment, within: .seconds(900))
      print(result.output, terminator: "")
      // Thrown and not recorded, for then the cluster tells what its nodes have logged.
      guard result.status == 0 else { throw NeverHappened(description: "\(result.errors.suffix(6000))") }
    }
    withExtendedLifetime(s3) {}
  }
}
