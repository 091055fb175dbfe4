import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  /// - Parameter request: nil if it is malformed, which is no reason to refuse the answer.
  func listVersions(_ request: ApiVersionsRequest?, _ call: KafkaCall) {
    if let request {
      call.session.workarounds.observe(
        software: request.software, version: request.softwareVersion, clientID: call.header.client)
    }
    // Clients ask for the leader over a connection that is up, and dial their old leader again and again. If that succeeded, they might
    // never ask another member.
    if call.session.workarounds.closesWithoutLeader, leaderWatch.value.contact == .lost { return sendAway(call) }
    call.answer(ApiVersionsRequest.self, .all)
  }

  /// Clients ask in their newest version, and in an older one after this answer.
  func answerUnknownVersion(_ call: KafkaCall) {
    var header = call.header
    header.version = 0
    call.finish(.init(parts: ApiVersionsRequest.encode(.unsupported, to: header)))
  }
}
