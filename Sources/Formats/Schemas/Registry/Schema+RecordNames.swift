extension Schema {
  /// Whether the strategies by record name can take this name from one of the schema's records.
  func hasRecord(named name: String) -> Bool {
    switch definition {
    case .avro(let schema): schema.root.label == name
    case .json(let schema): schema.title == name
    case .protobuf(let schema, _): schema.ownMessages.contains { schema.messages[$0].name == name }
    }
  }
}

extension ParsedSchema {
  package func hasRecord(named name: String) -> Bool { codec.hasRecord(named: name) }
}
