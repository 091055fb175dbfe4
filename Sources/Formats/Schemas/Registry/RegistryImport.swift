/// Finds what the cluster's registry lacks of another, and copies that.
package struct RegistryImport: Sendable {
  package typealias Progress = @Sendable (_ what: String, _ done: Int, _ total: Int) -> Void

  /// These two count what was selected at the source.
  package let subjectCount: Int
  package let versionCount: Int
  package private(set) var missing: [RegisteredVersion] = []
  /// A version comes before those that it refers to, which cannot be hidden earlier.
  package private(set) var toHide: [RegisteredVersion] = []
  /// A nil subject is the whole registry, and a nil level is inherited.
  package private(set) var levels: [(subject: String?, level: String?)] = []
  /// These subjects are not copied, because they have rules or refer to a subject that has.
  package let subjectsWithRules: [String]
  /// The subjects that are copied without each of these fields. An empty subject is the whole registry.
  package private(set) var dropped: [String: [String]] = [:]
  private let target: ClusterRegistry
  private let progress: Progress

  /// Changes nothing, and throws if a version differs between the two.
  ///
  /// - Parameters:
  ///   - select: chooses among the subjects. With it, the cluster keeps its global level.
  ///   - onlyAdds: leaves the cluster's subjects their levels, and its versions hidden or visible, as for a source that
  ///     is older than the cluster.
  package init(
    from source: RegistryReader, to target: ClusterRegistry, select: (([String]) -> [String])?,
    onlyAdds: Bool = false, progress: @escaping Progress
  ) async throws {
    self.target = target
    self.progress = progress
    let levelHere = try await target.reader.global(.level)
    let names = try await source.subjects(withHidden: true)
    let levelThere = try await source.global(.level)
    var there = try await RegistryContents(of: select?(names) ?? names, in: source) {
      progress("subjects read", $0, $1)
    }
    subjectsWithRules = there.removeSubjectsWithRules()
    for name in try await source.configuration(of: nil).others { dropped[name] = [""] }
    for subject in there.removeMetadata() { dropped["metadata", default: []].append(subject) }
    for subject in there.subjects.sorted() {
      for name in there.settings[subject] ?? [] { dropped[name, default: []].append(subject) }
    }
    let here = try await RegistryContents(of: Array(there.subjects), in: target.reader) {
      progress("subjects compared", $0, $1)
    }
    subjectCount = there.subjects.count
    versionCount = there.versions.count
    for version in try there.inOrder() {
      let isHiddenThere = there.hidden.contains(version.name)
      let isHiddenHere = here.hidden.contains(version.name)
      if let copy = here.versions[version.name] {
        try Self.check(copy, against: version, isHiddenOnlyHere: isHiddenHere && !isHiddenThere && !onlyAdds)
        if onlyAdds { continue }
      } else {
        missing.append(version)
      }
      if isHiddenThere, !isHiddenHere { toHide.append(version) }
    }
    toHide.reverse()
    var inherited: String?
    if levelHere != levelThere {
      if select == nil { levels.append((nil, levelThere)) } else { inherited = levelThere }
    }
    let kept = onlyAdds ? Set(here.versions.keys.map(\.subject)).union(here.levels.keys) : []
    for subject in there.subjects.subtracting(kept).sorted() {
      let level = there.levels[subject] ?? inherited
      if level != here.levels[subject] { levels.append((subject, level)) }
    }
  }

  package var isComplete: Bool { missing.isEmpty && toHide.isEmpty && levels.isEmpty }

  /// The cluster's registry must be in the mode IMPORT.
  ///
  /// - Parameter checkpoint: runs before each change, and throws to stop.
  package func copy(checkpoint: () throws -> Void) async throws {
    func change(_ what: String, _ body: () async throws -> Void) async throws {
      try checkpoint()
      do { try await body() } catch let refusal as ClusterRegistry.Refusal {
        throw SchemaError("the import stopped at \(what): \(refusal)")
      }
    }
    for (index, version) in missing.enumerated() {
      try await change("\(version.name), ID \(version.id)") { try await target.restore(version) }
      progress("versions copied", index + 1, missing.count)
    }
    for (index, version) in toHide.enumerated() {
      try await change("hiding \(version.name)") { try await target.hide(version.subject, version: version.number) }
      progress("versions hidden", index + 1, toHide.count)
    }
    for (index, (subject, level)) in levels.enumerated() {
      try await change("the level of \(subject ?? "the registry")") {
        try await target.set(.level, to: level, of: subject)
      }
      progress("levels set", index + 1, levels.count)
    }
  }

  private static func check(
    _ copy: RegisteredVersion, against version: RegisteredVersion, isHiddenOnlyHere: Bool
  ) throws {
    func conflict(_ what: String) -> SchemaError { SchemaError("\(version.name) conflicts with the source's: \(what)") }
    if copy.id != version.id { throw conflict("it has ID \(copy.id) here, and \(version.id) there") }
    // The cluster serves its own text of a built-in import in place of one that differs.
    if !copy.schema.isSame(as: version.schema), copy.schema.text != BuiltInImport(named: copy.subject)?.text {
      throw conflict("it is another schema here")
    }
    if let guid = version.guid, guid != copy.guid { throw conflict("it has another GUID here") }
    if isHiddenOnlyHere { throw conflict("it is hidden here") }
  }
}
