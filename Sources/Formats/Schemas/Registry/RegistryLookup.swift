import Basics

/// Fetches one schema with its references. Protobuf is asked for as text, the only form that Karapace serves for a reference.
struct RegistryLookup {
  /// Gives nil for a path that the registry does not have.
  let get: @Sendable (_ path: String) async throws -> ExactJSON?
  private var references: [(name: String, text: String)] = []
  private var seen: Set<[String]> = []
  /// The length of all texts so far.
  private(set) var bytes = 0

  init(get: @escaping @Sendable (String) async throws -> ExactJSON?) { self.get = get }

  mutating func schema(for request: SchemaRequest) async throws -> Schema {
    guard let entry = try await get(request.path) else { throw RegistryFailure.notFound }
    return try await schema(entry, subject: request.origin.subject)
  }

  mutating func schema(subject: String, version: Int?) async throws -> (id: Int32, schema: Schema) {
    guard let entry = try await get(Self.path(subject, version)), let id = entry["id"] else {
      let what = version.map { "version \($0) of the " } ?? ""
      throw SchemaError(
        "the schema registry has no \(what)subject '\(subject)'; register the schema, or name another subject")
    }
    return try await (id.asInteger(Int32.self), schema(entry, subject: subject))
  }

  private mutating func schema(_ entry: ExactJSON, subject: String?) async throws -> Schema {
    let format = try SchemaFormat(schemaType: entry["schemaType"]?.string)
    let text = try await text(of: entry, subject: entry["subject"]?.string ?? subject ?? "")
    do { return try Schema(format, text: text, references: references) } catch {
      throw SchemaError("the schema is invalid: \(error)")
    }
  }

  /// Collects the entry's references on the way.
  private mutating func text(of entry: ExactJSON, subject parent: String) async throws -> String {
    guard let text = entry["schema"]?.string else {
      throw SchemaError("the registry's answer has no schema; check its URL")
    }
    bytes += text.utf8.count
    guard bytes <= Limits.schemaBytes, seen.count <= Limits.references else {
      throw SchemaError("the schema has more than \(Limits.references) references or \(Limits.schemaBytes >> 20) MiB")
    }
    for reference in entry["references"]?.elements ?? [] {
      let name = reference["name"]?.string ?? ""
      let subject = Self.qualified(reference["subject"]?.string ?? "", like: parent)
      let path = Self.path(subject, reference["version"]?.int)
      guard seen.insert([name, path]).inserted else { continue }
      // Old records outlive the soft deletion of their subjects.
      guard let referenced = try await get(path + "?deleted=true") else {
        throw SchemaError("the registry lacks the reference '\(name)' (\(path))")
      }
      let text = try await self.text(of: referenced, subject: subject)
      references.append((name, text))
    }
    return text
  }

  /// A subject in a context is written `:.context:name`. A reference that names no context stays in its parent's.
  private static func qualified(_ subject: String, like parent: String) -> String {
    guard parent.hasPrefix(":."), !subject.hasPrefix(":."), let end = parent.dropFirst().firstIndex(of: ":") else {
      return subject
    }
    return parent[...end] + subject
  }

  private static func path(_ subject: String, _ version: Int?) -> String {
    "/subjects/\(subject.percentEncoded)/versions/\(version.map { String($0) } ?? "latest")"
  }
}
