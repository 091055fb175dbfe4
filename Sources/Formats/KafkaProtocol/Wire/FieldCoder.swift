package import NIOCore

/// Goes through the fields of a message to read them or to write them. So each message says once what it has, for both.
///
/// Kafka has two ways to write lengths. Since KIP-482 a version of a message may be *flexible*: its lengths are varints, and each structure
/// ends with tagged fields, of which an old reader skips what it does not know.
package protocol FieldCoder {
  /// The API version of the request and of its response.
  var version: Int16 { get }
  var isFlexible: Bool { get }

  mutating func code<Value: FixedWidthInteger>(_ value: inout Value) throws(MalformedFields)
  mutating func code(_ text: inout String) throws(MalformedFields)
  mutating func code(_ text: inout String?) throws(MalformedFields)
  mutating func code(_ records: inout RecordBytes) throws(MalformedFields)
  mutating func code<Element: Fields>(_ list: inout [Element]) throws(MalformedFields)
  mutating func code<Element: Fields>(_ list: inout [Element]?) throws(MalformedFields)
  /// Ends a structure of a flexible version: writes no tagged fields, and skips those that are there.
  mutating func codeTags() throws(MalformedFields)
  /// The same for a structure that has some, in the order of their tags.
  mutating func codeTags(_ fields: inout [TaggedField]) throws(MalformedFields)
  /// A structure that lists partitions under a topic's name calls this after both, so that a reader can apply its limit.
  func checkTopic(named name: String, partitionCount: Int) throws(MalformedFields)
  /// An error code calls this if it says that something does not exist or is not allowed.
  mutating func noteAbsenceOrDenial()
}

extension FieldCoder {
  package mutating func noteAbsenceOrDenial() {}

  package mutating func code(_ flag: inout Bool) throws(MalformedFields) {
    var byte: UInt8 = flag ? 1 : 0
    try code(&byte)
    flag = byte != 0
  }

  package mutating func code(_ id: inout KafkaID) throws(MalformedFields) {
    try code(&id.high)
    try code(&id.low)
  }

  /// Bytes that are never null.
  package mutating func code(_ bytes: inout ByteBuffer) throws(MalformedFields) {
    var records = RecordBytes([bytes])
    try code(&records)
    guard let parts = records.parts else { throw MalformedFields("a bytes field is null but not nullable") }
    bytes = parts.joined()
  }

  /// A structure with its tagged fields.
  package mutating func code(_ structure: inout some Fields) throws(MalformedFields) {
    try structure.code(with: &self)
    if isFlexible { try structure.codeTags(with: &self) }
  }

  /// A structure that may be null has a byte before it that says so.
  mutating func code<Structure: Fields>(nullable structure: inout Structure?) throws(MalformedFields) {
    var presence: Int8 = structure == nil ? -1 : 1
    try code(&presence)
    guard presence >= 0 else { return }
    var present = structure ?? Structure()
    try code(&present)
    structure = present
  }

  /// Ends a structure that has one tagged field of interest.
  ///
  /// - Parameter value: nil: the field is absent.
  mutating func codeTags<Value: Fields>(_ value: inout Value?, tag: UInt32) throws(MalformedFields) {
    var fields: [TaggedField] = []
    if var present = value {
      var writer = FieldWriter(version: version, isFlexible: true)
      if Value.isScalar { try present.code(with: &writer) } else { try writer.code(&present) }
      fields = [TaggedField(tag: tag, bytes: writer.finish().joined())]
    }
    try codeTags(&fields)
    guard value == nil, let field = fields.first(where: { $0.tag == tag }) else { return }
    var (reader, read) = (FieldReader(field.bytes, version: version, isFlexible: true), Value())
    if Value.isScalar { try read.code(with: &reader) } else { try reader.code(&read) }
    value = read
  }
}

/// A type that can be coded as a list element or as a whole message.
package protocol Fields: Sendable {
  /// Whether a list holds it without tagged fields behind it.
  static var isScalar: Bool { get }
  init()
  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields)
  /// By default there are no tagged fields.
  mutating func codeTags(with coder: inout some FieldCoder) throws(MalformedFields)
}

/// An optional field at the end of a structure, already encoded.
package struct TaggedField: Hashable, Sendable {
  var tag: UInt32
  var bytes: ByteBuffer
}

/// A number in a list. It is no structure, so nothing follows it.
package struct Number<Value: FixedWidthInteger & Sendable>: Fields, Hashable, ExpressibleByIntegerLiteral {
  package static var isScalar: Bool { true }
  package var value: Value

  package init() { value = 0 }
  package init(_ value: Value) { self.value = value }
  package init(integerLiteral value: Value.IntegerLiteralType) { self.value = Value(integerLiteral: value) }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&value) }
}

/// A text in a list.
package struct Text: Fields, Hashable {
  package static var isScalar: Bool { true }
  package var value: String

  package init() { value = "" }
  package init(_ value: String) { self.value = value }

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&value) }
}

/// A UUID, as the ID of a topic is one. All zeros stand for none.
package struct KafkaID: Hashable, Sendable {
  package var high: UInt64
  package var low: UInt64

  package static let none = KafkaID(high: 0, low: 0)

  package init(high: UInt64, low: UInt64) {
    self.high = high
    self.low = low
  }
}

/// Record batches as they are stored, one behind the other; no copy is made of them to send them.
package struct RecordBytes: Hashable, Sendable {
  /// nil: null in the message.
  package var parts: [ByteBuffer]?

  package init(_ parts: [ByteBuffer]? = nil) { self.parts = parts }

  package var byteCount: Int { parts?.reduce(0) { $0 + $1.readableBytes } ?? 0 }
}

/// Why bytes are not the message that they should be.
package struct MalformedFields: Error, Hashable, CustomStringConvertible {
  package var description: String

  package init(_ description: String) { self.description = description }
}

extension Fields {
  package static var isScalar: Bool { false }

  package mutating func codeTags(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.codeTags() }

  /// One whose fields have their defaults, but for those that `fill` sets.
  package static func with(_ fill: (inout Self) -> Void) -> Self {
    var fields = Self()
    fill(&fields)
    return fields
  }
}
