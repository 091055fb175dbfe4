import FoundationEssentials
package import ReplicatedState
package import Schemas

/// A value of the table that the API writes as a word.
protocol RegistryWord: CaseIterable {
  var word: String { get }
}

extension RegistryWord {
  init(word: String, of field: String, _ code: RegistryRefusal.Code) throws {
    guard let found = Self.allCases.first(where: { $0.word == word.uppercased() }) else {
      throw RegistryRefusal(
        code, "Invalid \(field). Valid values are \(Self.allCases.map(\.word).joined(separator: ", "))")
    }
    self = found
  }
}

extension SchemaDefinition.Format: RegistryWord {
  var word: String { parser.rawValue.uppercased() }

  var parser: SchemaFormat {
    switch self {
    case .avro: .avro
    case .protobuf: .protobuf
    case .json: .json
    }
  }
}

extension SchemaSettings.Level: RegistryWord {
  var word: String {
    let direction = readsOld ? (isReadByOld ? "FULL" : "BACKWARD") : isReadByOld ? "FORWARD" : "NONE"
    return direction + (isTransitive ? "_TRANSITIVE" : "")
  }

  var readsOld: Bool { [.backward, .backwardTransitive, .full, .fullTransitive].contains(self) }
  var isReadByOld: Bool { [.forward, .forwardTransitive, .full, .fullTransitive].contains(self) }
  var isTransitive: Bool { [.backwardTransitive, .forwardTransitive, .fullTransitive].contains(self) }
}

extension SchemaSettings.Mode: RegistryWord {
  var word: String {
    switch self {
    case .readWrite: "READWRITE"
    case .readOnly: "READONLY"
    case .importing: "IMPORT"
    }
  }
}

extension SchemaGUID {
  init(_ uuid: UUID) {
    self.init(rawValue: withUnsafeBytes(of: uuid.uuid) { UInt128(bigEndian: $0.loadUnaligned(as: UInt128.self)) })
  }

  var text: String {
    withUnsafeBytes(of: rawValue.bigEndian) { UUID(uuid: $0.loadUnaligned(as: uuid_t.self)) }.uuidString.lowercased()
  }
}

extension SchemaTable {
  /// An import can give one GUID several IDs.
  package func ids(of identifier: SchemaIdentifier) -> [SchemaID] {
    switch identifier {
    case .id(let id): SchemaID(id).map { [$0] } ?? []
    case .guid(let guid): idsByGUID[SchemaGUID(guid)]?.sorted() ?? []
    }
  }

  func level(of name: ExactText) -> SchemaSettings.Level {
    self[name].settings.level ?? self[Self.global].settings.level ?? .backward
  }
  func mode(of name: ExactText) -> SchemaSettings.Mode {
    self[name].settings.mode ?? self[Self.global].settings.mode ?? .readWrite
  }
  func normalizes(_ name: ExactText) -> Bool {
    self[name].settings.normalizes ?? self[Self.global].settings.normalizes ?? false
  }
}
