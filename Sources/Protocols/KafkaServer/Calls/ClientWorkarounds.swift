/// The workarounds that the client of one connection gets. A client that is not recognized gets none.
///
/// Each has a row in `docs/reference/kafka-differences.md`, with the test that fails without it.
struct ClientWorkarounds {
  private enum Library {
    case java
    case librdkafka

    /// librdkafka goes by the name of whatever wraps it. Most wrappers keep its name in theirs, in their version or as the client ID.
    init?(software: String, version: String, clientID: String?) {
      switch software {
      case "": return nil
      case "apache-kafka-java": self = .java
      case _ where software.hasPrefix("confluent-kafka-") || clientID == "rdkafka": self = .librdkafka
      case _ where software.contains("rdkafka") || version.contains("rdkafka"): self = .librdkafka
      default: return nil
      }
    }
  }

  private var library: Library?

  /// Whether a node that has lost its leader answers Metadata for as long as the client asks, instead of for a
  /// ``LeaderlessStay``. The producers of aiokafka ask a random broker each time, so they leave by themselves.
  private(set) var staysWithoutLimit = false

  /// Whether a node that has lost its leader closes the connection, instead of answering with retriable errors. Java and
  /// librdkafka ask no other broker while one answers.
  var closesWithoutLeader: Bool { library != nil }

  /// Whether a busy leader may have sent the consumer to a follower unasked.
  var mayBeSentToFollower: Bool { library != nil }

  /// nil: this node could not take the consumer back from a follower, and so sends it to none unasked.
  private(set) var recallMethod: RecallMethod?

  /// Whether the ``MetadataDelay`` applies after an election.
  var delaysMetadata: Bool { library == .librdkafka }

  /// Whether the connection is closed if no offsets follow AddOffsetsToTxn. ``AwaitedOffsets`` explains why.
  var closesIfOffsetsAreOverdue: Bool { library == .librdkafka }

  /// Whether Metadata with topics lists the brokers that are down. Without topics it never does: tools ask each broker that it lists.
  func listsDownBrokers(atLeader: Bool) -> Bool {
    switch library {
    // It retires a broker that leaves the list, and then waits for it if that was the coordinator of its transaction's group.
    case .librdkafka: true
    // It waits for ever if the leader sends it to a follower that its metadata lacks, and only the leader knows which it can reach.
    case .java: !atLeader
    case nil: false
    }
  }

  /// Takes note of an ApiVersions request. Behind a proxy, the proxy's request may come before or after the client's.
  mutating func observe(software: String, version: String, clientID: String?) {
    recallMethod = recallMethod ?? RecallMethod(software: software)
    library = library ?? Library(software: software, version: version, clientID: clientID)
  }

  /// Takes note of the client ID of a Metadata request. Only its default ID tells a producer of aiokafka from other clients.
  mutating func observe(clientID: String?) { staysWithoutLimit = clientID?.hasPrefix("aiokafka-producer-") == true }
}
