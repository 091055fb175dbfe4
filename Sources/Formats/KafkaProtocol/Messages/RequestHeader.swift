package import NIOCore

/// The header that begins every request.
package struct RequestHeader: Hashable, Sendable {
  /// As the client says; ``KafkaAPI`` has those that are known.
  package var api: Int16
  package var version: Int16
  /// Given back with the response.
  package var correlation: Int32
  /// The client's self-reported ID.
  package var client: String?

  package init(api: KafkaAPI, version: Int16, correlation: Int32, client: String? = nil) {
    self.api = api.rawValue
    self.version = version
    self.correlation = correlation
    self.client = client
  }

  /// Takes the header from the front of a request.
  package init(decoding request: inout ByteBuffer) throws(MalformedFields) {
    guard let (api, version, correlation) = request.readMultipleIntegers(as: (Int16, Int16, Int32).self) else {
      throw MalformedFields("a request has \(request.readableBytes) bytes, fewer than its header")
    }
    (self.api, self.version, self.correlation) = (api, version, correlation)
    // Its length has two bytes in flexible versions, too.
    var reader = FieldReader(request, version: version, isFlexible: false)
    // In an unknown version, the rest of the header may have any layout.
    if let known = KafkaAPI(rawValue: api), known.advertisedVersions.contains(version) {
      try reader.code(&client)
      if known.isFlexible(version) { try reader.codeTags() }
    }
    request = reader.bytes
  }

  /// A request, as clients send it.
  package func encode(_ message: some Fields, for api: KafkaAPI) throws(MalformedFields) -> ByteBuffer {
    var writer = FieldWriter(version: version, isFlexible: false)
    var header = (api: self.api, version: version, correlation: correlation, client: client)
    writer.code(&header.api)
    writer.code(&header.version)
    writer.code(&header.correlation)
    writer.code(&header.client)
    var bytes = writer.finish().joined()
    if api.isFlexible(version) { bytes.writeInteger(UInt8(0)) }
    var body = FieldWriter(version: version, isFlexible: api.isFlexible(version))
    var message = message
    try body.code(&message)
    bytes.writeImmutableBuffer(body.finish().joined())
    return bytes
  }
}

extension [ByteBuffer] {
  /// All of them in one.
  package func joined() -> ByteBuffer {
    guard var first else { return ByteBuffer() }
    for buffer in dropFirst() { first.writeImmutableBuffer(buffer) }
    return first
  }
}

/// A message that asks for something. Its fields are read by its version; so are those of the response.
package protocol KafkaRequest: Fields {
  associatedtype Response: Fields
  static var api: KafkaAPI { get }
}

extension KafkaRequest {
  package init(
    decoding body: ByteBuffer, version: Int16, longNameLimit: FieldReader.LongNameLimit? = nil
  ) throws(MalformedFields) {
    var reader = FieldReader(body, version: version, isFlexible: Self.api.isFlexible(version))
    reader.longNameLimit = longNameLimit
    self.init()
    // Bytes may be left: librdkafka has three too many when it asks for all topics, and Kafka's own servers do not look.
    try reader.code(&self)
  }

  /// A response with its length and header, ready for the socket.
  package static func encode(_ response: Response, to header: RequestHeader) -> [ByteBuffer] {
    frame(response, to: header).parts
  }

  /// The same, with what a server has to know before it sends the response.
  package static func frame(_ response: Response, to header: RequestHeader) -> ResponseFrame {
    do throws(MalformedFields) { return try frame(response, to: header, elementLimit: .max) } catch {
      preconditionFailure("writing a response cannot fail: \(error)")
    }
  }

  /// The same, but gives up as soon as the response's lists have more elements than the limit.
  package static func frame(
    _ response: Response, to header: RequestHeader, elementLimit: Int
  ) throws(MalformedFields) -> ResponseFrame {
    let isFlexible = api.isFlexible(header.version)
    var writer = FieldWriter(version: header.version, isFlexible: isFlexible, elementLimit: elementLimit)
    var response = response
    var (length, correlation) = (Int32(0), header.correlation)
    writer.code(&length)
    writer.code(&correlation)
    // Whoever asks for versions may know none of those here, so the header is that of the first one for ever.
    if isFlexible && api != .apiVersions { writer.codeTags() }
    try writer.code(&response)
    let hasAbsenceOrDenial = writer.hasAbsenceOrDenial
    var parts = writer.finish()
    let bytes = parts.reduce(0) { $0 + $1.readableBytes } - MemoryLayout<Int32>.size
    parts[0].setInteger(Int32(bytes), at: parts[0].readerIndex)
    return ResponseFrame(parts: parts, hasAbsenceOrDenial: hasAbsenceOrDenial)
  }
}

package struct ResponseFrame: Sendable {
  package let parts: [ByteBuffer]
  /// Whether any of its error codes says that something does not exist or is not allowed.
  package let hasAbsenceOrDenial: Bool
}
