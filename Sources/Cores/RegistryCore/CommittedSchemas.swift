import Crypto
import NIOCore
package import ReplicatedState

/// A member's note of the schemas and rights that it has seen committed.
///
/// After a restart, a member knows the tables at the end of its log, but only a leader can tell it how much of that is
/// committed. An ID from the rest may still go to another schema. The note proves a part by its digest, so one that is
/// old, damaged or from another log proves nothing wrong.
package struct CommittedSchemas: Sendable {
  package static let fileName = "committed-schemas"

  private let nextID: UInt32
  private let digest: [UInt8]

  package init(_ schemas: SchemaTable, _ access: AccessTable) {
    nextID = schemas.nextID
    digest = Self.digest(of: schemas, before: nextID, access)
  }

  package init?(decoding bytes: [UInt8]) {
    var buffer = ByteBuffer(bytes: bytes)
    guard let nextID: UInt32 = buffer.readInteger(endianness: .little) else { return nil }
    self.nextID = nextID
    digest = Array(buffer.readableBytesView)
  }

  package var encoded: [UInt8] { withUnsafeBytes(of: nextID.littleEndian, Array.init) + digest }

  /// Takes the tables at the end of the log, and leaves out the schemas that came after the note.
  ///
  /// - Returns: nil if the earlier schemas or the rights have changed since.
  package func proved(of schemas: SchemaTable, _ access: AccessTable) -> SchemaTable? {
    guard Self.digest(of: schemas, before: nextID, access) == digest else { return nil }
    let later = schemas.uses.filter { $0.key.rawValue >= nextID }.flatMap(\.value)
    return schemas.applying(later.map { .purge($0.subject, [$0.number]) })
  }

  /// A GUID stands for its definition. The subjects decide who may read it.
  private static func digest(of schemas: SchemaTable, before nextID: UInt32, _ access: AccessTable) -> [UInt8] {
    var buffer = ByteBuffer()
    access.encode(into: &buffer)
    for (id, definition) in schemas.definitions.sorted(by: { $0.key < $1.key }) where id.rawValue < nextID {
      for use in schemas.uses[id]?.sorted() ?? [] {
        buffer.writeMultipleIntegers(id.rawValue, use.number)
        buffer.writeInteger(definition.guid.rawValue)
        buffer.writeNullTerminatedString(use.subject.text)
      }
    }
    return Array(SHA256.hash(data: Array(buffer.readableBytesView)))
  }
}
