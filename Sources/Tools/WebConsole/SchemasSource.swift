import HTTPTypes
import Schemas

/// Reads the subjects of the registry that the console decodes with.
struct SchemasSource: Sendable {
  struct Question: Decodable, Sendable {
    let subject: String
    /// `nil`: the latest.
    let version: Int?
    /// The version to compare with. `nil`: the one before.
    let base: Int?
  }

  struct Version: Encodable, Sendable {
    let number: Int
    let id: Int
    let format: String
    let text: String
    let references: [SchemaText.Reference]

    init(_ version: RegisteredVersion) {
      self.number = version.number
      self.id = version.id
      self.format = version.schema.format.rawValue
      self.text = version.schema.indentedText
      self.references = version.schema.references
    }
  }

  struct Subject: Encodable, Sendable {
    let versions: [Int]
    let hidden: [Int]
    let chosen: Version
    var base: Version?
    /// `nil`: the registry does not tell this caller.
    var level: String?
  }

  struct SampleQuestion: Decodable, Sendable {
    let subject: String
    let message: String?
  }

  struct Sample: Encodable, Sendable {
    let json: String
  }

  let codecs: RecordCodecs

  @Sendable func detail(_ question: Question) async throws -> Subject {
    let reader = try self.codecs.requiredRegistry().reader
    let name = question.subject
    let numbers = try await reader.versions(of: name)
    guard let chosen = try await reader.version(question.version ?? numbers.visible.max() ?? numbers.all.last, of: name)
    else {
      throw PageError(.notFound, "there is no \(question.version.map { "version \($0) of " } ?? "")subject \(name)")
    }
    var subject = Subject(
      versions: numbers.all, hidden: numbers.all.filter { !numbers.visible.contains($0) }, chosen: Version(chosen))
    if let base = question.base ?? numbers.all.last(where: { $0 < chosen.number }) {
      subject.base = try await reader.version(base, of: name).map(Version.init)
    }
    subject.level = try? await Self.level(of: name, reader)
    return subject
  }

  @Sendable func sample(_ question: SampleQuestion) async throws -> Sample {
    let encoder = try await PayloadEncoder(
      registry: self.codecs.requiredRegistry(), subject: question.subject, message: question.message)
    return Sample(json: try encoder.sample().indentedText)
  }

  private static func level(of subject: String, _ reader: RegistryReader) async throws -> String {
    if let own = try await reader.own(.level, of: subject) { return own }
    return try await reader.global(.level)
  }
}
