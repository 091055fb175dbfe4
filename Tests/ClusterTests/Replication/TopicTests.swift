import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// Topics, through `logctl` and HTTP.
  @Suite struct TopicTests {

    private func logctl(_ arguments: [String], at addresses: String, input: String = "") async throws -> String {
      let result = try await runLogctl(arguments + ["--addr", addresses], input: Data(input.utf8))
      guard result.status == 0 else {
        throw NeverHappened(description: "logctl \(arguments.joined(separator: " ")): \(result.errors)")
      }
      return result.output
    }

    /// `customer-3 order 17`: each customer's orders ascend.
    private static func orders(_ numbers: Range<Int>) -> String {
      numbers.map { number in
        "{\"key\":\"customer-\(number % 10)\",\"value\":\"order \(number)\"}\n"
      }.joined()
    }

    private func checkOrders(_ cluster: LogdCluster, count: Int) async throws {
      for node in cluster.nodes where node.isRunning {
        let output = try await logctl(["consume", "--topic", "orders", "--print", "key"], at: node.rpcAddress)
        let lines = output.split(separator: "\n").map { $0.split(separator: "\t", maxSplits: 1) }
        var orders: [Substring: [Int]] = [:]
        for line in lines { orders[line[0], default: []].append(Int(line[1].dropFirst("order ".count)) ?? -1) }
        #expect(lines.count == count && orders.count == 10, "\(node.name)")
        #expect(orders.values.allSatisfy { $0 == $0.sorted() && Set($0).count == $0.count }, "\(node.name)")
      }
    }

    @Test func `Topics are kept by all nodes, through the death of a leader and a restart of all`() async throws {
      try await LogdCluster.with(3, arguments: ["--io-threads", "2"]) { cluster in
        let addresses = cluster.addresses
        _ = try await logctl(["produce", "before topics"], at: addresses)
        _ = try await logctl(["topics", "create", "orders", "--partitions", "4"], at: addresses)
        _ = try await logctl(["topics", "create", "audits"], at: addresses)
        _ = try await logctl(
          ["produce", "--topic", "orders", "--input", "json", "--quiet"], at: addresses, input: Self.orders(0..<1000))
        _ = try await logctl(["produce", "--topic", "audits", "one", "two"], at: addresses)
        try await checkOrders(cluster, count: 1000)

        let leader = try await cluster.leader()
        try await leader.crash()
        _ = try await logctl(
          ["produce", "--topic", "orders", "--input", "json", "--quiet"], at: addresses, input: Self.orders(1000..<2000)
        )
        try await cluster.restart(leader)
        try await eventually("\(leader.name) has what it missed") { () -> Void? in
          let output = try await logctl(["consume", "--topic", "orders"], at: leader.rpcAddress)
          return output.split(separator: "\n").count == 2000 ? () : nil
        }
        try await checkOrders(cluster, count: 2000)

        for node in cluster.nodes { try await node.crash() }
        for node in cluster.nodes { try await node.start([]) }
        for node in cluster.nodes { try await node.awaitServing() }
        try await checkOrders(cluster, count: 2000)
        #expect(try await logctl(["consume", "--topic", "audits"], at: addresses) == "one\ntwo\n")
        #expect(try await logctl(["consume"], at: addresses) == "before topics\n")
        _ = try await logctl(["topics", "delete", "orders", "--yes"], at: addresses)
        let topics = try await logctl(["topics", "list"], at: addresses)
        #expect(topics.contains("audits") && !topics.contains("orders"))
      }
    }

    @Test func `The HTTP API reads and writes topics`() async throws {
      let directory = try TemporaryDirectory()
      let node = try await LogdProcess(
        dataDirectory: directory.file("data"), arguments: ["--http-values", "text"])
      func curl(_ path: String, _ body: String? = nil) async throws -> String {
        let data = body.map { ["-X", "POST", "-d", $0] } ?? []
        return try await run(
          "/usr/bin/curl", ["-sS", "--max-time", "60", "http://\(node.httpAddress)\(path)"] + data
        ).output
      }
      _ = try await logctl(["topics", "create", "orders"], at: node.rpcAddress)
      let body = #"{"record": {"key": "k", "value": "v", "headers": [{"name": "h", "value": "x"}], "timestamp": 5}}"#
      #expect(try await curl("/topics/orders", body) == #"{"places":[{"offset":0,"partition":0}]}"# + "\n")
      #expect(
        try await curl("/topics/orders?offset=0")
          == #"{"end_offset":1,"next_offset":1,"records":[{"headers":[{"name":"h","value":"x"}],"key":"k","offset":0,"timestamp":5,"value":"v"}]}"#
          + "\n")
      #expect(try await curl("/topics/oders?offset=0").contains(#"did you mean \"orders\"?"#))
      #expect(
        try await curl("/topics")
          == #"{"topics":[{"name":"orders","partitions":[{"end_offset":1,"partition":0,"start_offset":0}]}]}"# + "\n")
      #expect(try await node.stop() == 0)
    }

    @Test func `Limits on topics make callers wait, and refuse what is too much`() async throws {
      let directory = try TemporaryDirectory()
      let limits = directory.file("limits.yaml")
      try "topics:\n  shop.*: {produce-rate: 64KiB, partitions: 2}\n".write(
        toFile: limits, atomically: true, encoding: .utf8)
      let node = try await LogdProcess(
        dataDirectory: directory.file("data"),
        environment: ["LOGD_LIMITS_FILE": limits])
      _ = try await logctl(["topics", "create", "shop.a"], at: node.rpcAddress)
      let refused = await #expect(throws: NeverHappened.self) {
        try await logctl(["topics", "create", "shop.b", "--partitions", "2"], at: node.rpcAddress)
      }
      #expect(refused?.description.contains("topics shop.* may have 2 partitions in all") == true)
      for value in ["x", "y"] {
        _ = try await logctl(
          ["produce", "--topic", "shop.a", "-"], at: node.rpcAddress, input: String(repeating: value, count: 60 << 10))
      }
      let metrics = try await run("/usr/bin/curl", ["-sS", "--max-time", "60", "http://\(node.opsAddress)/metrics"])
      #expect(metrics.output.contains(#"proglog_limited_calls_total{outcome="waited"} 1"#))
      #expect(try await logctl(["consume", "--topic", "shop.a"], at: node.rpcAddress).count == 2 * ((60 << 10) + 1))
      #expect(try await node.stop() == 0)
    }
  }
}
