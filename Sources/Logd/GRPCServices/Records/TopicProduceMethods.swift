import Authorization
import CommitLog
import NIOCore
import RPCServer
import Telemetry
import Tracing

/// What `log.v2` appends. A class, for each request's closures hold it.
final class TopicProduceMethods: ProduceMethods {
  /// Less than for `log.v1`: whoever writes to another topic waits behind it. `make bench BENCH=topics` shows how long.
  static let maximumUnacknowledgedBytes = 1 << 20

  let directory: TopicDirectory
  let access: TopicAccess
  let limiter: UsageLimiter?
  let addresses: ClientAddresses

  init(directory: TopicDirectory, access: TopicAccess, limiter: UsageLimiter?, addresses: ClientAddresses) {
    self.directory = directory
    self.access = access
    self.limiter = limiter
    self.addresses = addresses
  }

  func decode(
    _ message: ByteBuffer
  ) throws(MalformedMessage) -> (contents: TopicMessages.ProduceRequest, trace: TraceContext?) {
    let request = try TopicMessages.decodeProduceRequest(message, now: .now)
    return (request, request.trace)
  }

  func topic(of request: TopicMessages.ProduceRequest, for call: RPCCall) throws(RPCStatus) -> String {
    if let refusal = access.refusal(of: .produce, on: request.topic, to: call) { throw refusal }
    return request.topic
  }

  func append(
    _ request: TopicMessages.ProduceRequest, for call: RPCCall, trace: TraceContext?,
    handedOver: @escaping () -> Void, completion: @escaping (Result<AppendedToTopic, ProduceRefusal>) -> Void
  ) {
    let user = request.producer == nil ? nil : (call.peer.identity as? Principal)?.identity.subject.text
    directory.append(request, by: user, trace: trace, handedOver: handedOver) { result in
      completion(result.mapError { ProduceRefusal($0, self.access, self.addresses, for: call) })
    }
  }

  func send(_ appended: AppendedToTopic, on call: RPCCall) {
    call.send(capacity: TopicMessages.maximumPlaceBytes * appended.places.count + 2) {
      TopicMessages.writeProduceResponse(appended.places, isDuplicate: appended.isDuplicate, to: &$0)
    }
  }

  func describe(_ appended: AppendedToTopic, on span: any Span) {
    span.updateAttributes { attributes in
      attributes["proglog.records"] = appended.places.reduce(0) { $0 + Int64($1.count) }
      attributes["proglog.partitions"] = Int64(appended.places.count)
      if appended.isDuplicate { attributes["proglog.duplicate"] = true }
    }
  }
}

extension ProduceRefusal {
  fileprivate init(_ error: TopicProduceError, _ access: TopicAccess, _ addresses: ClientAddresses, for call: RPCCall) {
    switch error {
    case .lookup(let error): self.init(status: access.status(of: error, for: call))
    case .valuesOnly:
      self.init(
        status: RPCStatus(.invalidArgument, error.description, details: [RPCStatus.errorInfo("VALUES_ONLY")]))
    case .log(let error): self.init(error, addresses, for: call)
    }
  }
}
