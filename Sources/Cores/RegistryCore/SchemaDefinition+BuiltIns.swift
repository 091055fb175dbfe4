import ReplicatedState
import Schemas
import Synchronization

extension ExactText {
  var isBuiltInImport: Bool { ParsedSchema.isBuiltIn(import: text) }
}

extension SchemaDefinition {
  /// Remembers which stored copies differ, because each check of a record may ask. The GUID stands for the copy.
  private static let verdicts = Mutex<[ExactText: [SchemaGUID: Bool]]>([:])
  /// Serializers have a handful of copies of each file.
  private static let mostVerdicts = 1024

  /// Returns why this is no copy of the built-in import that the subject names. It is nil for any other subject.
  func difference(fromBuiltIn subject: ExactText) -> String? {
    guard let builtIn = BuiltInImport(named: subject.text) else { return nil }
    guard format == .protobuf else { return "its type is \(format.word)" }
    if let other = references.first(where: { $0.name != $0.target.subject.text || !$0.target.subject.isBuiltInImport })
    {
      return "its reference '\(other.name)' does not lead to a built-in import of that name"
    }
    return builtIn.difference(in: text.text)
  }

  /// Returns the definition that counts for a version of the subject. An import, or release 0.4.0, may have stored any
  /// text as a built-in import, and the schemas that refer to it get the true one.
  func asVersion(of subject: ExactText?) -> SchemaDefinition {
    guard format == .protobuf, let subject, subject.isBuiltInImport, let builtIn = BuiltInImport(named: subject.text)
    else { return self }
    let differs = Self.verdicts.withLock { $0[subject]?[guid] } ?? (difference(fromBuiltIn: subject) != nil)
    Self.verdicts.withLock { verdicts in
      if verdicts[subject]?.count == Self.mostVerdicts { verdicts[subject] = nil }
      verdicts[subject, default: [:]][guid] = differs
    }
    guard differs else { return self }
    // Caches go by the GUID, so another text needs another one.
    return SchemaDefinition(format: format, text: builtIn.text, references: [])
  }
}

extension SchemaTable {
  /// The definition that a reference to the version means.
  func definition(of version: SubjectVersion) -> SchemaDefinition? {
    self[version].flatMap { definitions[$0.id] }?.asVersion(of: version.subject)
  }
}
