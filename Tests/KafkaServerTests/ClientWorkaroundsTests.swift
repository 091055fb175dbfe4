import Testing

@testable import KafkaServer

@Suite struct ClientWorkaroundsTests {
  private struct Client: Equatable {
    /// The names in the connection's ApiVersions requests.
    var names: [String]
    var version = "1.0"
    var id = "billing"
  }

  private static let others = [
    Client(names: []), Client(names: [""]), Client(names: [""], id: "rdkafka"), Client(names: ["sarama"], id: "sarama"),
    Client(names: ["kgo"]), Client(names: ["kafka-python"]), Client(names: ["next-year"]),
  ]
  private static let librdkafka = [
    Client(names: ["librdkafka"]), Client(names: ["confluent-kafka-python"]), Client(names: ["node-rdkafka"]),
    Client(names: ["wrapper"], version: "v2-librdkafka-v2.8.0"), Client(names: ["wrapper"], id: "rdkafka"),
    Client(names: ["librdkafka", ""]),
  ]
  private static let java = [
    Client(names: ["apache-kafka-java"]), Client(names: ["proxy", "apache-kafka-java"]),
    Client(names: ["apache-kafka-java", "proxy"]),
  ]

  private func clients(where applies: (ClientWorkarounds) -> Bool) -> [Client] {
    (Self.others + Self.librdkafka + Self.java).filter { client in
      var workarounds = ClientWorkarounds()
      for name in client.names { workarounds.observe(software: name, version: client.version, clientID: client.id) }
      return applies(workarounds)
    }
  }

  @Test func `Only Java and librdkafka are sent away, or sent to followers`() {
    #expect(clients(where: \.closesWithoutLeader) == Self.librdkafka + Self.java)
    #expect(clients(where: \.mayBeSentToFollower) == Self.librdkafka + Self.java)
  }

  @Test func `Brokers that are down are listed for librdkafka, and by followers for Java`() {
    #expect(clients { $0.listsDownBrokers(atLeader: true) } == Self.librdkafka)
    #expect(clients { $0.listsDownBrokers(atLeader: false) } == Self.librdkafka + Self.java)
  }

  @Test func `Only librdkafka gets late metadata, and loses its connection for overdue offsets`() {
    #expect(clients(where: \.delaysMetadata) == Self.librdkafka)
    #expect(clients(where: \.closesIfOffsetsAreOverdue) == Self.librdkafka)
  }

  @Test(
    arguments: [
      (["aiokafka-producer-1"], true), (["aiokafka-0.12.0"], false), (["my-aiokafka-producer-1"], false),
      ([nil], false),
      (["aiokafka-producer-1", "billing"], false),
    ] as [([String?], Bool)])
  func `Only the default ID of aiokafka's producers stays without a limit`(clientIDs: [String?], stays: Bool) {
    var workarounds = ClientWorkarounds()
    for clientID in clientIDs { workarounds.observe(clientID: clientID) }
    #expect(workarounds.staysWithoutLimit == stays)
  }
}
