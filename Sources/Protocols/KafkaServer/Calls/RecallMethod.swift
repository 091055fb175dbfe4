/// The way in which the leader takes partitions back from a follower that says nothing. Neither changes a consumer's position.
///
/// Left alone, Java waits 30 seconds for such a follower, and librdkafka 60.
enum RecallMethod {
  /// librdkafka obeys a preferred replica for any partition in an answer, even one that it has not asked that broker for.
  case preferredReplica
  /// Java asks for metadata after an error, and leaves a preferred replica that is offline there.
  case offlineReplicas

  /// - Parameter software: the name in ApiVersions. nil: no way is known for that client.
  init?(software: String) {
    switch software {
    case "apache-kafka-java": self = .offlineReplicas
    case _ where software == "librdkafka" || software.hasPrefix("confluent-kafka-"): self = .preferredReplica
    default: return nil
    }
  }

  /// Java asks the broker with the fewest open requests for metadata. That may be a silent one, so it needs a
  /// ``Rehearsal`` first, and then a second follower, which is idle once it has sent its half back.
  var needsMetadata: Bool { self == .offlineReplicas }
}
