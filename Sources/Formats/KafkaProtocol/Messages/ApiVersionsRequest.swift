import NIOCore

/// Asks which requests the server answers, in which versions. Nearly every client begins with it.
package struct ApiVersionsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.apiVersions

  package var software = ""
  package var softwareVersion = ""

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    guard coder.version >= 3 else { return }
    try coder.code(&software)
    try coder.code(&softwareVersion)
  }

  package struct Response: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var apis: [Range] = []
    package var throttleMilliseconds: Int32 = 0
    private var features: [TaggedField] = []

    package init() {}

    /// All that a cluster answers.
    package static let all: Response = {
      var response = Response()
      response.apis = KafkaAPI.allCases.map { Range($0) }
      response.features = Feature.fields
      return response
    }()

    /// For a version that is not known here: in the layout of version 0, which every client reads, with what it may ask for instead (KIP-511).
    package static let unsupported: Response = {
      var response = Response()
      response.error = .unsupportedVersion
      response.apis = [Range(.apiVersions)]
      return response
    }()

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&apis)
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
    }

    package mutating func codeTags(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.codeTags(&features)
    }
  }

  /// A feature with one level, which is both supported and finalized (KIP-584).
  package struct Feature: Fields {
    package var name = ""
    package var level: Int16 = 0

    package init() {}

    private init(name: String, level: Int16) {
      self.name = name
      self.level = level
    }

    /// Consoles take a broker's version from `metadata.version`, whose level 25 is Kafka 4.0. Without the others, clients keep to
    /// the protocols from before Kafka 4.
    package static let all = [
      Feature(name: "group.version", level: 1), Feature(name: "metadata.version", level: 25),
      Feature(name: "transaction.version", level: 2), Feature(name: "share.version", level: 1),
    ]
    /// Clients take the features of the highest epoch that they have seen, and older cluster versions had 0 and 1.
    private static let epoch: Int64 = 2

    /// Tags 0 to 2: the supported features, the epoch of the finalized ones, and those.
    static var fields: [TaggedField] {
      var (writer, list) = (FieldWriter(version: 3, isFlexible: true), all)
      do throws(MalformedFields) { try writer.code(&list) } catch {
        preconditionFailure("writing a response cannot fail: \(error)")
      }
      let bytes = writer.finish().joined()
      return [bytes, ByteBuffer(integer: epoch), bytes].enumerated().map { TaggedField(tag: UInt32($0), bytes: $1) }
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      // The lowest and the highest.
      try coder.code(&level)
      try coder.code(&level)
    }
  }

  package struct Range: Fields, Hashable {
    package var api: Int16 = 0
    package var oldest: Int16 = 0
    package var newest: Int16 = 0

    package init() {}

    package init(_ api: KafkaAPI, newest: Int16? = nil) {
      self.api = api.rawValue
      oldest = api.advertisedVersions.lowerBound
      self.newest = newest ?? api.advertisedVersions.upperBound
    }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&api)
      try coder.code(&oldest)
      try coder.code(&newest)
    }
  }
}
