/// Holds some subjects of a registry, and those that they refer to.
struct RegistryContents {
  private(set) var subjects: Set<String>
  private(set) var versions: [RegisteredVersion.Name: RegisteredVersion] = [:]
  private(set) var hidden: Set<RegisteredVersion.Name> = []
  /// Subjects that inherit their level have no entry.
  private(set) var levels: [String: String] = [:]
  /// The names of each subject's other settings.
  private(set) var settings: [String: [String]] = [:]

  init(of names: [String], in reader: RegistryReader, progress: (_ done: Int, _ total: Int) -> Void) async throws {
    subjects = Set(names)
    var pending = Array(subjects)
    while let subject = pending.popLast() {
      let numbers = try await reader.versions(of: subject)
      for version in try await reader.versions(numbers.all, of: subject) {
        versions[version.name] = version
        if !numbers.visible.contains(version.number) { hidden.insert(version.name) }
        for reference in version.schema.references where subjects.insert(reference.subject).inserted {
          pending.append(reference.subject)
        }
      }
      (levels[subject], settings[subject]) = try await reader.configuration(of: subject)
      progress(subjects.count - pending.count, subjects.count)
    }
  }

  /// Removes the subjects that have rules, and those that refer to them. A subject goes whole, because a producer that
  /// takes its latest version would otherwise get one that does not encrypt.
  ///
  /// - Returns: their names.
  mutating func removeSubjectsWithRules() -> [String] {
    var found = Set(versions.values.filter(\.schema.hasRules).map(\.subject))
    found.formUnion(settings.filter { $0.value.contains { $0.hasSuffix("RuleSet") } }.keys)
    var removed: Set<String> = []
    while !found.isEmpty {
      removed.formUnion(found)
      versions = versions.filter { !found.contains($0.key.subject) }
      found = Set(
        versions.values.filter { $0.schema.references.contains { found.contains($0.subject) } }.map(\.subject))
    }
    subjects.subtract(removed)
    return removed.sorted()
  }

  /// Without a rule, tags and properties change no record.
  ///
  /// - Returns: the subjects that had any.
  mutating func removeMetadata() -> [String] {
    let names = versions.filter { !$0.value.schema.contracts.isEmpty }.keys
    for name in names { versions[name]?.schema.contracts = [] }
    return Set(names.map(\.subject)).sorted()
  }

  /// Each version comes after its references and after its subject's earlier versions. IDs do not give that order,
  /// because a new version may have an old ID.
  func inOrder() throws -> [RegisteredVersion] {
    var waiting = versions.values.sorted { ($0.subject, $0.number) < ($1.subject, $1.number) }
    var ordered: [RegisteredVersion] = []
    var placed: Set<RegisteredVersion.Name> = []
    while let first = waiting.first {
      var later: [RegisteredVersion] = []
      for version in waiting {
        let isReady = version.schema.references.allSatisfy {
          placed.contains(.init(subject: $0.subject, number: $0.version))
        }
        if isReady, later.last?.subject != version.subject {
          ordered.append(version)
          placed.insert(version.name)
        } else {
          later.append(version)
        }
      }
      guard later.count < waiting.count else {
        throw SchemaError("\(first.name) depends on a version that its registry does not have")
      }
      waiting = later
    }
    return ordered
  }
}
