import GRPCCore
import Testing

@testable import ProgLogClient

/// The fake servers refuse no call, so these tests depend on the client's own check.
@Suite(.timeLimit(.minutes(2))) struct ClusterPinTests {
  @Test(arguments: [("x", true), ("y", false), (nil, true)] as [(String?, Bool)])
  func `The first node that knows its members sets the pin`(found: String?, isAdmitted: Bool) throws {
    let pin = ClusterPin()
    try pin.admit("w", hasMembers: false)
    try pin.admit("x", hasMembers: true)
    #expect(((try? pin.admit(found, hasMembers: true)) != nil) == isAdmitted)
    #expect(pin.id == "x")
  }

  @Test func `Calls, consumers and producers do not wait for a cluster that was replaced`() async throws {
    let log = FakeLog(["a"])
    log.update { $0.clusterID = "old" }
    try await log.serve { _ in
      try await SlowLink.to(log) { link in
        var configuration = ClientConfiguration(seeds: [link.address])
        configuration.timeout = .seconds(600)
        configuration.replacementDelay = .milliseconds(100)
        try await ProgLogClient.withClient(configuration) { client in
          var records = client.consume(from: .offset(0), follow: true).makeAsyncIterator()
          _ = try await records.next()
          log.update { $0.clusterID = "new" }
          link.closeConnections()
          var delivery = ProducerConfiguration()
          delivery.deliveryTimeout = configuration.timeout
          let errors = [
            await #expect(throws: ProgLogError.self) { try await records.next() },
            await #expect(throws: ProgLogError.self) { try await client.produce([1]) },
            await #expect(throws: ProgLogError.self) { try await client.makeProducer(delivery).send([1]).offset },
          ]
          for error in errors { #expect(error?.description.contains("to cluster new, not to cluster old") == true) }
        }
      }
    }
  }

  @Test func `No call reaches a node of another cluster`() async throws {
    let wanted = FakeLog()
    let other = FakeLog()
    wanted.update { $0.clusterID = "wanted" }
    other.update { $0.clusterID = "other" }
    try await other.serve { _ in
      let stranger = try NodeAddress(parsing: other.state.addresses[0])
      try await wanted.serve { client in
        _ = try await client.produce([0])
        wanted.update { $0.addresses = [stranger.description] }
        _ = try await client.servers()
        _ = try await client.produce([1])
        let admin = AdminClient(timeout: .seconds(60), connectionTimeout: .seconds(60), pin: client.cluster.pool.pin)
        let error = await #expect(throws: AdminError.self) { try await admin.createTopic("a", at: stranger) }
        #expect(error?.description.contains("it belongs to cluster other, not to cluster wanted") == true)
      }
    }
    #expect(wanted.state.values == [[0], [1]])
    #expect(other.state.values.isEmpty && other.state.topics.isEmpty)
  }
}
