package import FoundationEssentials

/// How a record names its schema: before the key or value, or in a header.
package enum SchemaIdentifier: Hashable, Sendable, CustomStringConvertible {
  case id(Int32)
  case guid(UUID)

  /// Both lengths count the first byte, which is 0 for an ID and 1 for a GUID.
  static let idBytes = 5
  private static let guidBytes = 17

  package static func headerName(isKey: Bool) -> String { isKey ? "__key_schema_id" : "__value_schema_id" }

  /// Reads the start of a key or value. Serializers put a GUID only in a header.
  package init?(prefixOf bytes: UnsafeRawBufferPointer) {
    guard bytes.count >= Self.idBytes, bytes[0] == 0 else { return nil }
    let id = Int32(bigEndian: bytes.loadUnaligned(fromByteOffset: 1, as: Int32.self))
    guard id > 0 else { return nil }
    self = .id(id)
  }

  package init?(header bytes: UnsafeRawBufferPointer) {
    if bytes.count >= Self.guidBytes, bytes[0] == 1 {
      self = .guid(UUID(uuid: bytes.loadUnaligned(fromByteOffset: 1, as: uuid_t.self)))
    } else {
      self.init(prefixOf: bytes)
    }
  }

  /// Protobuf's message indexes follow after this many bytes.
  var length: Int { if case .id = self { Self.idBytes } else { Self.guidBytes } }

  package var description: String {
    switch self {
    case .id(let id): String(id)
    case .guid(let guid): guid.uuidString.lowercased()
    }
  }
}

/// A header that holds the frame of a key or value.
struct SchemaHeader {
  let identifier: SchemaIdentifier
  let messageIndexes: ArraySlice<UInt8>

  init(_ bytes: [UInt8]) throws {
    guard let identifier = bytes.withUnsafeBytes(SchemaIdentifier.init(header:)) else {
      throw SchemaError("the schema's header holds neither an ID nor a GUID")
    }
    self.identifier = identifier
    messageIndexes = bytes.dropFirst(identifier.length)
  }
}
