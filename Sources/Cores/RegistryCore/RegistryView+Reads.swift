import ReplicatedState
import Schemas

/// Answers the requests with the method GET.
extension RegistryView {
  func read(_ request: RegistryRequest) throws -> RegistryAnswer {
    let json: ExactJSON
    switch request.resource {
    case .root: json = .object([])
    case .formats: json = .array(SchemaDefinition.Format.allCases.map { .string($0.word) })
    case .contexts: json = .array([.string(".")])
    case .subjects:
      let names = listedNames(request).filter { name in
        let versions = table[name].versions
        return request.listsOnlyHidden
          ? !versions.isEmpty && versions.allSatisfy(\.isHidden) : versions.contains { isListed($0, request) }
      }
      json = .array(request.page(names).map { .string($0.text) })
    case .schemas:
      let rows = listedNames(request).flatMap { name in
        table[name].versions.filter { isListed($0, request) }.suffix(request.flag("latestOnly") ? 1 : .max).map {
          (name, $0)
        }
      }
      json = .array(try request.page(rows).map { try describe($1.id, as: SubjectVersion($0, $1.number), request) })
    case .id(let id, let part): return try read(id, part, request)
    case .guid(let guid):
      let ids = guid.flatMap { table.idsByGUID[$0] }?.sorted() ?? []
      return try read(ids.first { mayRead(anyOf: table.uses[$0] ?? []) } ?? ids.first, .whole, request)
    case .versions(let name):
      try permit(.read, name)
      let negates = request.flag("deletedAsNegative")
      let all = try versions(of: name, withHidden: request.flag("deleted") || request.listsOnlyHidden || negates)
      let listed = all.filter { isListed($0, request) || negates && $0.isHidden }
      json = .array(request.page(listed).map { .integer(Int($0.number) * (negates && $0.isHidden ? -1 : 1)) })
    case .version(let name, let version, let part): return try read(version, of: name, part, request)
    case .config(let name):
      let own = try settings(of: name)
      guard name == SchemaTable.global || own.level != nil || own.normalizes != nil || request.flag("defaultToGlobal")
      else {
        throw RegistryRefusal(.noLevel, "Subject '\(name.text)' does not have subject-level compatibility configured")
      }
      json = config(of: name)
    case .mode(let name):
      guard try settings(of: name).mode != nil || name == SchemaTable.global || request.flag("defaultToGlobal") else {
        throw RegistryRefusal(.noMode, "Subject '\(name.text)' does not have subject-level mode configured")
      }
      json = .fields(["mode": .string(table.mode(of: name).word)])
    case .subject, .compatibility: throw RegistryRefusal(.wrongMethod, "HTTP 405 Method Not Allowed")
    }
    return RegistryAnswer(json)
  }

  private func settings(of name: ExactText) throws -> SchemaSettings {
    if name != SchemaTable.global { try permit(.read, name) }
    return table[name].settings
  }

  func config(of name: ExactText) -> ExactJSON {
    .fields([
      "compatibilityLevel": .string(table.level(of: name).word),
      "normalize": table[name].settings.normalizes.map { .bool($0) },
    ])
  }

  private func listedNames(_ request: RegistryRequest) -> [ExactText] {
    // These name all contexts, and the default one.
    let prefix = (request.query["subjectPrefix"] ?? "").trimmingPrefix(":*:").trimmingPrefix(":.:")
    return table.names.filter { $0.text.utf8.starts(with: prefix.utf8) && may(.read, $0) }
  }

  private func isListed(_ version: SchemaSubject.Version, _ request: RegistryRequest) -> Bool {
    request.listsOnlyHidden ? version.isHidden : !version.isHidden || request.flag("deleted")
  }

  private func read(
    _ id: SchemaID?, _ part: RegistryRequest.SchemaPart, _ request: RegistryRequest
  ) throws -> RegistryAnswer {
    let definition = try definition(id)
    guard let id, let uses = table.uses[id], mayRead(anyOf: uses) else {
      throw RegistryRefusal(.denied, "You may read no subject that has this schema")
    }
    var listed: [SubjectVersion] {
      uses.filter { table[$0].map { isListed($0, request) } == true && may(.read, $0.subject) }.sorted()
    }
    switch part {
    case .whole: return RegistryAnswer(try describe(id, as: nil, request))
    case .schema: return RegistryAnswer(text: try text(of: definition, request))
    case .subjects:
      return RegistryAnswer(.array(request.page(Set(listed.map(\.subject)).sorted()).map { .string($0.text) }))
    case .versions:
      return RegistryAnswer(
        .array(
          request.page(listed).map { .fields(["subject": .string($0.subject.text), "version": .integer($0.number)]) }))
    }
  }

  private func read(
    _ version: RegistryRequest.Version, of name: ExactText, _ part: RegistryRequest.VersionPart,
    _ request: RegistryRequest
  ) throws -> RegistryAnswer {
    let isReferredTo =
      if case .number(let number) = version { mayRead(anyOf: [SubjectVersion(name, number)]) } else { false }
    if !isReferredTo { try permit(.read, name) }
    let found = try find(version, of: name, withHidden: request.flag("deleted") || part == .referrers)
    let place = SubjectVersion(name, found.number)
    switch part {
    case .whole: return RegistryAnswer(try describe(found.id, as: place, request))
    case .schema: return RegistryAnswer(text: try text(of: definition(found.id).asVersion(of: name), request))
    case .referrers:
      let ids = table.referrers[place]?.filter { id in
        uses(of: id, binding: place).contains { table[$0]?.isHidden == false || request.flag("deleted") }
      }
      return RegistryAnswer(.array(request.page(ids?.sorted() ?? []).map { .integer($0.rawValue) }))
    }
  }

  func describe(_ id: SchemaID, as place: SubjectVersion?, _ request: RegistryRequest) throws -> ExactJSON {
    let stored = try definition(id)
    let served = stored.asVersion(of: place?.subject)
    return Self.describe(
      SchemaDefinition(guid: stored.guid, format: served.format, text: served.text, references: served.references),
      text: try text(of: served, request), id: id, as: place,
      isHidden: place.flatMap { table[$0] }?.isHidden == true,
      maximumID: request.flag("fetchMaxId") ? table.nextID - 1 : nil)
  }

  static func describe(
    _ definition: SchemaDefinition, text: String, id: SchemaID, as place: SubjectVersion?, isHidden: Bool = false,
    maximumID: UInt32? = nil
  ) -> ExactJSON {
    let references = definition.references.map {
      ExactJSON.fields([
        "name": .string($0.name), "subject": .string($0.target.subject.text), "version": .integer($0.target.number),
      ])
    }
    return .fields([
      "subject": place.map { .string($0.subject.text) }, "version": place.map { .integer($0.number) },
      "id": place.map { _ in .integer(id.rawValue) },
      "guid": .string(definition.guid.text),
      "schemaType": definition.format == .avro ? nil : .string(definition.format.word),
      "references": references.isEmpty ? nil : .array(references), "schema": .string(text),
      "deleted": isHidden ? .bool(true) : nil,
      "maxId": maximumID.map { .integer($0) },
    ])
  }

  /// Whether ``text(of:_:)`` has to parse.
  func needsConversion(_ definition: SchemaDefinition, for request: RegistryRequest) -> Bool {
    (try? conversion(of: definition, for: request)) != nil
  }

  func text(of definition: SchemaDefinition, _ request: RegistryRequest) throws -> String {
    guard let conversion = try conversion(of: definition, for: request) else { return definition.text.text }
    return try cache.text(of: .init(definition, in: table), conversion)
  }

  /// Returns nil if the schema is served as it was sent.
  private func conversion(
    of definition: SchemaDefinition, for request: RegistryRequest
  ) throws -> SchemaCache.Conversion? {
    let text = definition.text.text
    switch (request.query["format"] ?? "", definition.format) {
    case ("serialized", .protobuf): return .serialized
    case ("resolved", .avro) where !definition.references.isEmpty: return .resolved
    // Protobuf's deserializers ask for `serialized` before they know the type. Other types have one encoding.
    case ("", _), ("default", _), ("serialized", _): break
    case ("resolved", _) where definition.references.isEmpty: break
    case (let format, let type):
      throw RegistryRefusal(
        .unprocessable,
        "The format '\(format.prefix(60))' is not supported for this schema of type \(type.word): "
          + "use 'default', 'serialized', or for Avro 'resolved'"
      )
    }
    switch definition.format {
    case .avro: return ParsedSchema.isMoreThanJSON(text) ? .text : nil
    // Base64 has no semicolon, and nearly every .proto file has one.
    case .protobuf: return text.utf8.contains(UInt8(ascii: ";")) ? nil : .text
    case .json: return nil
    }
  }
}
