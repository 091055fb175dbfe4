/// Names a schema in records. Clients read it as a signed number.
package struct SchemaID: PageKey, Comparable, CustomStringConvertible {
  package let rawValue: UInt32

  package init?(_ number: some BinaryInteger) {
    guard number > 0, number <= Int32.max else { return nil }
    rawValue = UInt32(number)
  }

  package var description: String { "\(rawValue)" }
  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// Names a schema in a record's header. Its bytes are those of the number, the highest first.
package struct SchemaGUID: PageKey {
  package let rawValue: UInt128

  package init(rawValue: UInt128) { self.rawValue = rawValue }
}

/// One version of one subject.
package struct SubjectVersion: PageKey, Comparable {
  package let subject: ExactText
  package let number: UInt32

  package init(_ subject: ExactText, _ number: UInt32) {
    self.subject = subject
    self.number = number
  }

  package static func < (left: Self, right: Self) -> Bool {
    (left.subject, left.number) < (right.subject, right.number)
  }
}

/// A schema as it was sent. The table never parses it, so that a mended parser cannot split the replicas.
package struct SchemaDefinition: Hashable, Sendable {
  package enum Format: UInt8, CaseIterable, Sendable {
    case avro = 1
    case protobuf, json
  }

  package struct Reference: Hashable, Sendable {
    package let name: String
    package let target: SubjectVersion

    package init(name: String, target: SubjectVersion) {
      self.name = name
      self.target = target
    }
  }

  package let guid: SchemaGUID
  package let format: Format
  package let text: ExactText
  package let references: [Reference]

  package init(guid: SchemaGUID, format: Format, text: ExactText, references: [Reference]) {
    self.guid = guid
    self.format = format
    self.text = text
    self.references = references
  }
}
