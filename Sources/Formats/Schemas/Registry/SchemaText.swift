/// A schema as a registry's API carries it.
package struct SchemaText: Sendable {
  package struct Reference: Hashable, Encodable, Sendable {
    package let name: String
    package let subject: String
    package let version: Int

    package init(name: String, subject: String, version: Int) {
      self.name = name
      self.subject = subject
      self.version = version
    }
  }

  package let format: SchemaFormat
  package let text: String
  package var references: [Reference] = []
  /// Rule sets and metadata are passed on, so that a registry without them refuses the schema and drops no rule.
  var contracts: [ExactJSON.Member] = []

  var hasRules: Bool { contracts.contains { $0.name == "ruleSet" } }

  /// Serializers register JSON on one line, which nobody can read or compare.
  package var indentedText: String { json?.indentedText ?? text }

  private var json: ExactJSON? {
    format == .protobuf ? nil : try? ExactJSON(parsing: Array(text.utf8), allowsComments: true)
  }

  var members: [ExactJSON.Member] {
    let list = references.map {
      ExactJSON.object([
        .init("name", .string($0.name)), .init("subject", .string($0.subject)),
        .init("version", ExactJSON(integer: $0.version)),
      ])
    }
    return [
      .init("schemaType", .string(format.rawValue.uppercased())), .init("schema", .string(text)),
      .init("references", .array(list)),
    ] + contracts
  }

  func isSame(as other: SchemaText) -> Bool {
    format == other.format && Set(references) == Set(other.references) && contracts == other.contracts
      && (text == other.text || indentedText == other.indentedText)
  }
}

extension SchemaText {
  init(answer: ExactJSON) throws {
    guard let text = answer["schema"]?.string else {
      throw SchemaError("the registry's answer has no schema; check its URL")
    }
    self.init(format: try SchemaFormat(schemaType: answer["schemaType"]?.string), text: text)
    references = try (answer["references"]?.elements ?? []).map {
      guard let name = $0["name"]?.string, let subject = $0["subject"]?.string, let version = $0["version"]?.int else {
        throw SchemaError("a reference needs a name, a subject and a version")
      }
      return Reference(name: name, subject: subject, version: version)
    }
    contracts = (answer.members ?? []).filter {
      ["ruleSet", "metadata"].contains($0.name) && !$0.value.isUnset
    }
  }
}

extension ExactJSON {
  /// Whether a field of a registry's API is as good as absent. Clients and servers write that in all these ways.
  package var isUnset: Bool {
    members?.allSatisfy(\.value.isUnset) ?? [.null, .array([]), .bool(false), .string("")].contains(self)
  }
}
