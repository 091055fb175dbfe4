import ArgumentParser

/// Which of a registry's schemas encodes keys and values.
struct SubjectOptions: ParsableArguments {
  /// The options of one part.
  struct Choice: Equatable {
    var subject: String?
    var version: Int?
    var id: Int32?
  }

  @Option(help: ArgumentHelp("Encode values by this subject's schema. Default: TOPIC-value.", valueName: "name"))
  var valueSubject: String?

  @Option(help: ArgumentHelp("The version of that subject. Default: the latest.", valueName: "number"))
  var valueVersion: Int?

  @Option(
    help: ArgumentHelp(
      "Encode values by the schema with this ID. With --value-schema, only write the ID before each.", valueName: "id"))
  var valueSchemaId: Int32?

  @Option(help: ArgumentHelp("Encode keys by this subject's schema. Default: TOPIC-key.", valueName: "name"))
  var keySubject: String?

  @Option(help: ArgumentHelp("The version of that subject.", valueName: "number"))
  var keyVersion: Int?

  @Option(help: ArgumentHelp("Encode keys by the schema with this ID.", valueName: "id"))
  var keySchemaId: Int32?

  subscript(part: RecordPart) -> Choice {
    switch part {
    case .key: Choice(subject: self.keySubject, version: self.keyVersion, id: self.keySchemaId)
    case .value: Choice(subject: self.valueSubject, version: self.valueVersion, id: self.valueSchemaId)
    }
  }

  func validate(topic: String?, _ schemas: SchemaOptions) throws {
    for part in RecordPart.allCases where self[part] != Choice() {
      let choice = self[part]
      if topic == nil { throw ValidationError("schemas need --topic, which may be '\(logTopic)'") }
      guard choice.version ?? 1 > 0, choice.id ?? 1 > 0 else { throw ValidationError("versions and IDs begin at 1") }
      if let encoding = schemas[part].encoding, encoding != .registry {
        throw ValidationError("--\(part)-as \(encoding) uses no schema: leave out the subject, version or ID")
      }
      if choice.subject != nil || choice.version != nil, choice.id != nil || schemas[part].file != nil {
        throw ValidationError("name the \(part)s' schema by subject and version, or by ID or file, not both")
      }
    }
  }
}
