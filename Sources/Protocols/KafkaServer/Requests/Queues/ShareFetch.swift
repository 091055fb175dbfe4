import KafkaProtocol

extension KafkaHandlers {
  func shareFetch(_ request: ShareFetchRequest, _ call: KafkaCall) { ShareCall(request, handlers: self, call).start() }

  /// Serves the request as a ShareFetch that acquires nothing, and leaves the partitions of its session as they are.
  func shareAcknowledge(_ request: ShareAcknowledgeRequest, _ call: KafkaCall) {
    var fetch = ShareFetchRequest()
    (fetch.group, fetch.member, fetch.sessionEpoch) = (request.group, request.member, request.sessionEpoch)
    (fetch.renews, fetch.topics, fetch.maximumBytes) = (request.renews, request.topics, 0)
    shareFetch(fetch, call)
  }
}
