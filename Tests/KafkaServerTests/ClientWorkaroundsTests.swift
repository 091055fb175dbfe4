import Testing

@testable import KafkaServer

@Suite struct ClientWorkaroundsTests {
  /// The names that each kind of connection has sent in its ApiVersions requests.
  private static let unnamed: [[String]] = [[], [""]]
  private static let others = [["librdkafka"], ["confluent-kafka-python"], ["kgo"], ["librdkafka", ""]]
  private static let javaAndKafkaPython = [
    ["apache-kafka-java"], ["kafka-python"], ["proxy", "apache-kafka-java"], ["apache-kafka-java", "proxy"],
  ]

  private func connections(where applies: (ClientWorkarounds) -> Bool) -> [[String]] {
    (Self.unnamed + Self.others + Self.javaAndKafkaPython).filter { names in
      var workarounds = ClientWorkarounds()
      for name in names { workarounds.observe(software: name) }
      return applies(workarounds)
    }
  }

  @Test func `A node without a leader closes the connections of clients that give a name`() {
    #expect(connections(where: \.closesWithoutLeader) == Self.others + Self.javaAndKafkaPython)
  }

  @Test func `Brokers that are down are listed for all clients but Java and kafka-python`() {
    #expect(connections(where: \.listsDownBrokers) == Self.unnamed + Self.others)
  }

  @Test func `Metadata is delayed for all clients but Java and kafka-python`() {
    #expect(connections(where: \.delaysMetadata) == Self.unnamed + Self.others)
  }

  @Test func `Overdue offsets close only the connections of named clients that may be librdkafka`() {
    #expect(connections(where: \.closesIfOffsetsAreOverdue) == Self.others)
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
