/// One version of a subject.
package struct RegisteredVersion: Sendable {
  struct Name: Hashable, CustomStringConvertible {
    let subject: String
    let number: Int

    var description: String { "version \(number) of '\(subject)'" }
  }

  package let subject: String
  package let number: Int
  package let id: Int
  /// Registries before Confluent's 8.0 have none.
  package let guid: String?
  package internal(set) var schema: SchemaText

  init(answer: ExactJSON) throws {
    guard let subject = answer["subject"]?.string, let number = answer["version"]?.int, let id = answer["id"]?.int
    else {
      throw SchemaError("the registry's answer lacks the subject, the version or the ID; check its URL")
    }
    self.subject = subject
    self.number = number
    self.id = id
    guid = answer["guid"]?.string?.lowercased()
    schema = try SchemaText(answer: answer)
  }

  var name: Name { Name(subject: subject, number: number) }

  var members: [ExactJSON.Member] {
    let numbers: [ExactJSON.Member] = [
      .init("version", ExactJSON(integer: number)), .init("id", ExactJSON(integer: id)),
    ]
    return numbers + (guid.map { [.init("guid", .string($0))] } ?? []) + schema.members
  }
}
