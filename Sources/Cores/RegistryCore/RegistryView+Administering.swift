import PlantedFaults
import ReplicatedState
import Schemas

/// Deletions and settings. Their plans parse no schema, so the leader decides them again when it makes them.
extension RegistryView {
  /// A permanent deletion.
  private struct Purge {
    /// Those whose records may name the subject's schemas.
    let topics: [String]
  }

  func administer(_ request: RegistryRequest) throws -> Intent {
    let isPermanent = request.flag("permanent")
    try permit(request.subject == SchemaTable.global ? .administer : .configure, request.subject)
    let purge = isPermanent ? Purge(topics: topics(of: request.subject)) : nil
    switch (request.method, request.resource) {
    case ("DELETE", .subject(let name)): return Intent { try $0.delete(name, purge) }
    case ("DELETE", .version(let name, let version, .whole)): return Intent { try $0.delete(version, of: name, purge) }
    case ("PUT", .config(let name)): return try configure(name, by: RequestBody(parsing: request.body))
    case ("DELETE", .config(let name)):
      return Intent { view in
        view.changeSettings(of: name, answering: view.config(of: name)) { settings in
          settings.level = nil
          settings.normalizes = nil
        }
      }
    case ("PUT", .mode(let name)):
      let mode = try SchemaSettings.Mode(
        word: RequestBody(parsing: request.body).text("mode") ?? "", of: "mode", .invalidMode)
      if mode == .importing { try checkImport(into: name, isForced: request.flag("force")) }
      return Intent { $0.changeSettings(of: name, answering: .fields(["mode": .string(mode.word)])) { $0.mode = mode } }
    case ("DELETE", .mode(let name)):
      return Intent {
        $0.changeSettings(of: name, answering: .fields(["mode": .string($0.table.mode(of: name).word)])) {
          $0.mode = nil
        }
      }
    default: throw RegistryRefusal(.wrongMethod, "HTTP 405 Method Not Allowed")
    }
  }

  private func topics(of name: ExactText) -> [String] {
    [Self.topic(of: name), topicByRecordName(of: name) { _ in true }].compactMap(\.self)
  }

  private func configure(_ name: ExactText, by body: RequestBody) throws -> Intent {
    // A field that means nothing to Confluent's registry is ignored there too.
    let unsupported = [
      "alias", "aliasForDeks", "compatibilityGroup", "defaultMetadata", "overrideMetadata", "defaultRuleSet",
      "overrideRuleSet", "validateFields", "validateRules",
    ]
    for field in unsupported { try body.refuse(field) }
    // This registry always compares strictly, and always validates.
    if try body.text("compatibilityPolicy")?.uppercased() != "STRICT" { try body.refuse("compatibilityPolicy") }
    if try body.flag("validateNewSchemas") == false { throw RegistryRefusal(unsupported: "validateNewSchemas") }
    let normalizes = try body.flag("normalize")
    let namesSetting = (unsupported + ["normalize", "compatibilityPolicy", "validateNewSchemas"]).contains(
      where: body.has)
    let word = try body.text("compatibility") ?? body.text("compatibilityLevel") ?? (namesSetting ? nil : "")
    let level = try word.map { try SchemaSettings.Level(word: $0, of: "compatibility level", .invalidLevel) }
    let answer = ExactJSON.fields([
      "compatibility": level.map { .string($0.word) }, "normalize": normalizes.map { .bool($0) },
    ])
    return Intent { view in
      view.changeSettings(of: name, answering: answer) { settings in
        settings.level = level ?? settings.level
        settings.normalizes = normalizes ?? settings.normalizes
      }
    }
  }

  private func checkImport(into name: ExactText, isForced: Bool) throws {
    try permit(.administer, name)
    let isEmpty = name == SchemaTable.global ? table.definitions.isEmpty : table[name].versions.isEmpty
    guard isEmpty || isForced || table.mode(of: name) == .importing else {
      throw RegistryRefusal(.notPermitted, "Cannot import since found existing subjects: add force=true")
    }
  }

  private func changeSettings(
    of name: ExactText, answering answer: ExactJSON, _ change: (inout SchemaSettings) -> Void
  ) -> Plan {
    var settings = table[name].settings
    change(&settings)
    return Plan(changes: [.configure(name, settings, team: team)], answer: RegistryAnswer(answer))
  }

  private func delete(_ name: ExactText, _ purge: Purge?) throws -> Plan {
    let isPermanent = purge != nil
    let all = try versions(of: name, withHidden: true)
    let live = all.filter { !$0.isHidden }
    guard live.isEmpty == isPermanent else {
      throw isPermanent
        ? RegistryRefusal(
          .subjectNotHidden, "Subject '\(name.text)' was not deleted first before being permanently deleted")
        : RegistryRefusal(
          .subjectHidden, "Subject '\(name.text)' was soft deleted. Set permanent=true to delete permanently")
    }
    let numbers = (isPermanent ? all : live).map(\.number)
    return Plan(
      changes: [
        try deletion(of: numbers, in: name, purge), .configure(name, SchemaSettings(), team: team),
      ], answer: RegistryAnswer(.array(numbers.map { .integer($0) })))
  }

  private func delete(_ version: RegistryRequest.Version, of name: ExactText, _ purge: Purge?) throws -> Plan {
    let isPermanent = purge != nil
    let isNumbered = if case .number = version { true } else { false }
    let found = try find(version, of: name, withHidden: isPermanent || isNumbered)
    guard found.isHidden == isPermanent else {
      let label = "Subject '\(name.text)' Version \(found.number)"
      throw isPermanent
        ? RegistryRefusal(.versionNotHidden, "\(label) was not deleted first before being permanently deleted")
        : RegistryRefusal(.versionHidden, "\(label) was soft deleted. Set permanent=true to delete permanently")
    }
    return Plan(
      changes: [try deletion(of: [found.number], in: name, purge)],
      answer: RegistryAnswer(.integer(found.number)))
  }

  /// Records may still name a hidden schema, so its references keep their targets from being purged.
  private func deletion(of numbers: [UInt32], in name: ExactText, _ purge: Purge?) throws -> SchemaChange {
    let isPermanent = purge != nil
    guard table.mode(of: name) != .readOnly else {
      throw RegistryRefusal(.notPermitted, "Subject \(name.text) is in READONLY mode")
    }
    if let obstacle = purge?.topics.compactMap(purgeObstacle).first { throw RegistryRefusal(.notPermitted, obstacle) }
    let deleted = Set(numbers.map { SubjectVersion(name, $0) })
    // An import repeats its source, where the reference may have come after the deletion.
    let ignoresReferences =
      !isPermanent && table.mode(of: name) == .importing || PlantedSchemaFault.referencesIgnored.isPlanted
    for number in numbers where !ignoresReferences {
      let target = SubjectVersion(name, number)
      let referrers = table.referrers[target]?.filter { id in
        uses(of: id, binding: target).contains {
          !deleted.contains($0) && (isPermanent || table[$0]?.isHidden == false)
        }
      }
      guard let id = referrers?.min() else { continue }
      throw RegistryRefusal(
        .referenced,
        "One or more references exist to version \(number) of subject '\(name.text)', such as from schema \(id): delete those first"
      )
    }
    return isPermanent ? .purge(name, numbers) : .hide(name, numbers)
  }
}
