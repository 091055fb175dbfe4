import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  /// Libraries by the names that they give themselves. librdkafka, which must not lose a broker (see ``KafkaCluster/brokers``), goes by the
  /// name of whatever wraps it.
  private static let takersOfLiveBrokers: Set<String> = ["apache-kafka-java", "kafka-python"]

  /// - Parameter request: nil if it is malformed, which is no reason to refuse the answer.
  func listVersions(_ request: ApiVersionsRequest?, _ call: KafkaCall) {
    if request?.software.isEmpty == false { call.session.hasName = true }
    // Clients ask for the leader over a connection that is up, and dial their old leader again and again. If that succeeded, they might
    // never ask another member. Only old clients, which give no name, take a closed connection for an older broker.
    if call.session.hasName, leaderWatch.value.contact == .lost { return sendAway(call) }
    if let request, Self.takersOfLiveBrokers.contains(request.software) { call.session.takesLiveBrokers = true }
    call.answer(ApiVersionsRequest.self, .at(level))
  }

  /// Clients ask in their newest version, and in an older one after this answer.
  func answerUnknownVersion(_ call: KafkaCall) {
    var header = call.header
    header.version = 0
    call.finish(.init(parts: ApiVersionsRequest.encode(.unsupported, to: header)))
  }
}
