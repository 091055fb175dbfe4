import Telemetry
import Tracing

/// Numbers and names are those of opentelemetry-proto, version 1.
extension OTLPWriter {
  /// `ExportTraceServiceRequest`, which is also `TracesData`, a line of a file.
  static func write(_ encoding: Encoding, _ spans: [FinishedSpan], of resource: [FinishedSpan.Attribute]) -> [UInt8] {
    write(encoding) { request in
      request.messages(1, "resourceSpans", CollectionOfOne(spans)) { resourceSpans, spans in
        resourceSpans.message(1, "resource") { $0.attributes(1, resource) }
        resourceSpans.messages(2, "scopeSpans", CollectionOfOne(spans)) { scopeSpans, spans in
          scopeSpans.message(1, "scope") { scope in
            scope.text(1, "name", "proglog")
            scope.text(2, "version", BuildVersion.current)
          }
          scopeSpans.messages(2, "spans", spans) { $0.fields(of: $1) }
        }
      }
    }
  }

  private mutating func fields(of span: FinishedSpan) {
    names(of: span.context)
    if let parent = span.parent { identifier(4, "parentSpanId", parent.value) }
    text(5, "name", span.name)
    number(6, "kind", Self.number(of: span.kind))
    fixed64(7, "startTimeUnixNano", span.start)
    fixed64(8, "endTimeUnixNano", span.end)
    attributes(9, span.attributes)
    messages(11, "events", span.events) { message, event in
      message.fixed64(1, "timeUnixNano", event.nanoseconds)
      message.text(2, "name", event.name)
      message.attributes(3, event.attributes)
    }
    messages(13, "links", span.links) { message, link in
      message.names(of: link.context)
      message.attributes(4, link.attributes)
      message.fixed32(6, "flags", Self.flags(of: link.context))
    }
    if let status = span.status {
      message(15, "status") { message in
        message.text(2, "message", status.message ?? "")
        message.number(3, "code", status.code == .ok ? 1 : 2)
      }
    }
    fixed32(16, "flags", Self.flags(of: span.context))
  }

  /// The first three fields of spans and links.
  private mutating func names(of context: TraceContext) {
    identifier(1, "traceId", context.traceID.high, context.traceID.low)
    identifier(2, "spanId", context.spanID.value)
    text(3, "traceState", context.state)
  }

  private static func flags(of context: TraceContext) -> UInt32 { context.isSampled ? 1 : 0 }

  private static func number(of kind: SpanKind) -> Int {
    switch kind {
    case .internal: 1
    case .server: 2
    case .client: 3
    case .producer: 4
    case .consumer: 5
    }
  }

  private mutating func attributes(_ number: Int, _ attributes: [FinishedSpan.Attribute]) {
    messages(number, "attributes", attributes) { message, attribute in
      message.text(1, "key", attribute.key)
      message.message(2, "value") { $0.fields(of: attribute.value) }
    }
  }

  /// `AnyValue`.
  private mutating func fields(of attribute: SpanAttribute) {
    switch attribute {
    case .string(let text): self.text(1, "stringValue", text)
    case .bool(let bool): self.bool(2, "boolValue", bool)
    case .int32(let integer): self.integer(3, "intValue", Int64(integer))
    case .int64(let integer): self.integer(3, "intValue", integer)
    case .double(let double): self.double(4, "doubleValue", double)
    case .int32Array(let integers): array(integers.map { .int64(Int64($0)) })
    case .int64Array(let integers): array(integers.map { .int64($0) })
    case .doubleArray(let doubles): array(doubles.map { .double($0) })
    case .boolArray(let bools): array(bools.map { .bool($0) })
    case .stringArray(let texts): array(texts.map { .string($0) })
    case .stringConvertibleArray(let values): array(values.map { .string("\($0)") })
    case .stringConvertible(let value): text(1, "stringValue", "\(value)")
    // The library asks for a default: it may have more kinds one day.
    default: text(1, "stringValue", "\(attribute)")
    }
  }

  /// `ArrayValue`.
  private mutating func array(_ values: [SpanAttribute]) {
    message(5, "arrayValue") { $0.messages(1, "values", values) { $0.fields(of: $1) } }
  }
}
