import LogFormat
import NIOCore
package import RPCServer
package import Telemetry
import Tracing

/// Spans of gRPC calls, named and described according to OpenTelemetry's semantic conventions.
extension SpanTracer {
  /// Only calls that carry records may start a trace. Health checks, `GetServers` and the like, which programs make all day long, are
  /// traced only as part of their caller's trace.
  package func follow(_ call: RPCCallContext) -> RecordedSpan? {
    let parent = call.traceParent.flatMap { TraceContext(parent: $0, state: call.traceState) }
    // In this order because most calls are not sampled.
    guard let span = follow(call.method.name, below: parent, kind: .server),
      parent != nil || call.method.carriesRecords
    else { return nil }
    span.describe(call)
    return span
  }

  /// One request or one read of a stream. A stream may stay open for months, so each step has its own trace, linked to the stream's,
  /// unless the request carries its sender's context.
  func followPart(_ name: String, of call: RPCCall, below parent: TraceContext? = nil) -> RecordedSpan? {
    // The client decided not to trace this stream.
    if parent == nil, sampler.followsParent, call.span == nil, call.context.traceParent != nil { return nil }
    let span = follow("\(call.method.name) \(name)", below: parent, kind: .server)
    span?.describe(call.context)
    if let context = call.trace { span?.addLink(to: context) }
    return span
  }
}

extension RPCCall {
  /// nil when the call is not being traced.
  var trace: TraceContext? { span?.context.traceContext }
}

extension RecordedSpan {
  fileprivate func describe(_ call: RPCCallContext) {
    let names = call.method.name.split(separator: "/")
    updateAttributes { attributes in
      attributes["rpc.system"] = "grpc"
      attributes["rpc.service"] = String(names.first ?? "")
      attributes["rpc.method"] = String(names.last ?? "")
      if let authority = call.authority { attributes["server.address"] = authority }
    }
  }
}

extension RPCMethod {
  /// `log.v1.Log/Produce`.
  fileprivate var name: String { String(path.dropFirst()) }

  private static let records = Set(
    [LogService.name, TopicService.name].flatMap { service in
      ["Produce", "ProduceStream", "Append", "Consume", "ConsumeStream", "FindOffset"].map { "/\(service)/\($0)" }
    })

  fileprivate var carriesRecords: Bool { Self.records.contains(path) }
}
