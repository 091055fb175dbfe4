import Basics
import FoundationEssentials
package import ReplicatedState

/// A request of Confluent's API. Its body is parsed later, off the event loop.
package struct RegistryRequest: Sendable {
  enum Version: Sendable {
    case latest
    case number(UInt32)
  }

  enum SchemaPart: String, Sendable {
    case whole = ""
    case schema, subjects, versions
  }

  enum VersionPart: String, Sendable {
    case whole = ""
    case schema
    case referrers = "referencedby"
  }

  enum Resource: Sendable {
    case root, formats, contexts, schemas, subjects
    /// Each is nil if no schema can have that name.
    case id(SchemaID?, SchemaPart)
    case guid(SchemaGUID?)
    case subject(ExactText)
    case versions(ExactText)
    case version(ExactText, Version, VersionPart)
    case compatibility(ExactText, Version?)
    case config(ExactText)
    case mode(ExactText)
  }

  /// A topic's name and a record's full name fit.
  static let maximumNameBytes = 1024
  /// A subject and a prefix fit, with every byte escaped.
  private static let maximumTargetBytes = 8 << 10

  let method: String
  let resource: Resource
  let body: [UInt8]
  private(set) var query: [String: String] = [:]
  /// The method and the path, for the administration log.
  package let line: String

  package init(method: String, target: String, body: [UInt8]) throws(RegistryRefusal) {
    guard target.utf8.count <= Self.maximumTargetBytes else {
      throw RegistryRefusal(.malformed, "The URL has more than \(Self.maximumTargetBytes) bytes")
    }
    let parts = target.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
    self.method = method
    self.body = body
    line = "\(method) \(parts[0])"
    resource = try Self.resource(at: parts[0].split(separator: "/").map(Self.decoded))
    for pair in parts.dropFirst().flatMap({ $0.split(separator: "&") }) {
      let sides = try pair.replacing("+", with: " ").split(
        separator: "=", maxSplits: 1, omittingEmptySubsequences: false
      ).map(Self.decoded)
      query[sides[0]] = sides.count > 1 ? sides[1] : ""
    }
    try refuseUnsupportedParameters()
  }

  private func refuseUnsupportedParameters() throws(RegistryRefusal) {
    let filters = ["findTags", "ruleType", "resourceType", "associationType", "lifecycle"]
    let flags = if case .versions = resource { ["force"] } else { ["recursive"] }
    if let name = filters.first(where: { query[$0]?.isEmpty == false }) ?? flags.first(where: flag) {
      throw RegistryRefusal(unsupported: name)
    }
    // An ID would be looked up in that subject's context.
    if query["subject"]?.trimmingPrefix(":.:").hasPrefix(":.") == true { throw Self.noContexts }
  }

  package var isRead: Bool { method == "GET" }

  /// Whether a successful answer can never change, so that it needs no quorum.
  package var isAboutKnownSchema: Bool {
    switch resource {
    case .id(_, .whole), .id(_, .schema), .guid: method == "GET"
    default: false
    }
  }

  /// The subject that the request may change. It is empty for the registry's own settings.
  package var subject: ExactText {
    switch resource {
    case .subject(let name), .versions(let name), .version(let name, _, _), .config(let name), .mode(let name): name
    default: SchemaTable.global
    }
  }

  /// Python's client writes `True`.
  func flag(_ name: String) -> Bool { query[name]?.lowercased() == "true" }

  /// Python's client spells it in its own way.
  var listsOnlyHidden: Bool { flag("deletedOnly") || flag("deleted_only") }

  /// Applies `offset` and `limit`.
  func page<Row>(_ rows: [Row]) -> ArraySlice<Row> {
    func number(_ name: String) -> Int? { query[name].flatMap { Int($0) }.flatMap { $0 < 0 ? nil : $0 } }
    return rows.dropFirst(number("offset") ?? 0).prefix(number("limit") ?? .max)
  }

  private static func resource(at path: [String]) throws(RegistryRefusal) -> Resource {
    func word(_ index: Int) -> String { index < path.count ? path[index] : "" }
    switch (word(0), path.count) {
    case (_, 0): return .root
    case ("contexts", 1): return .contexts
    case ("schemas", 1): return .schemas
    case ("schemas", 2) where word(1) == "types": return .formats
    case ("schemas", 3) where word(1) == "guids": return .guid(UUID(uuidString: word(2)).map(SchemaGUID.init))
    case ("schemas", 3...4) where word(1) == "ids":
      if let id = Int64(word(2)), let part = SchemaPart(rawValue: word(3)) { return .id(SchemaID(id), part) }
    case ("subjects", 1): return .subjects
    case ("subjects", 2): return .subject(try subject(word(1)))
    case ("subjects", 3) where word(2) == "versions": return .versions(try subject(word(1)))
    case ("subjects", 3) where word(2) == "metadata":
      throw RegistryRefusal(.unprocessable, "This registry has no metadata")
    case ("subjects", 4...5) where word(2) == "versions":
      if let part = VersionPart(rawValue: word(4)) { return .version(try subject(word(1)), try version(word(3)), part) }
    case ("compatibility", 4...5) where word(1) == "subjects" && word(3) == "versions":
      return .compatibility(try subject(word(2)), path.count == 4 ? nil : try version(word(4)))
    case ("config", 1...2): return .config(path.count == 1 ? SchemaTable.global : try subject(word(1)))
    case ("mode", 1...2): return .mode(path.count == 1 ? SchemaTable.global : try subject(word(1)))
    case ("contexts", _): throw noContexts
    default: break
    }
    throw RegistryRefusal(.unknownPath, "HTTP 404 Not Found")
  }

  private static let noContexts = RegistryRefusal(
    .invalidSubject, "This registry has no contexts: give the subject a prefix instead")

  static func subject(_ text: String) throws(RegistryRefusal) -> ExactText {
    // That is the default context.
    let name = String(text.trimmingPrefix(":.:"))
    guard !name.hasPrefix(":.") else { throw noContexts }
    guard 1...maximumNameBytes ~= name.utf8.count, name != "*",
      !name.unicodeScalars.contains(where: { $0.properties.generalCategory == .control })
    else {
      throw RegistryRefusal(
        .invalidSubject, "A subject has 1 to \(maximumNameBytes) bytes and no control characters, and is not '*'")
    }
    return ExactText(name)
  }

  static func version(_ text: String) throws(RegistryRefusal) -> Version {
    if text == "latest" || text == "-1" { return .latest }
    guard let number = Int32(text), number > 0 else {
      throw RegistryRefusal(
        .invalidVersion,
        "The specified version '\(text.prefix(maximumNameBytes))' is not a valid version id. Allowed values are between [1, 2^31-1] and the string \"latest\""
      )
    }
    return .number(UInt32(number))
  }

  private static func decoded(_ text: Substring) throws(RegistryRefusal) -> String {
    guard let decoded = String(percentEncoded: text) else {
      throw RegistryRefusal(.malformed, "The URL is not percent-encoded UTF-8")
    }
    return decoded
  }
}
