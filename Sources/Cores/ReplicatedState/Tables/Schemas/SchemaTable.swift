/// One change of the ``SchemaTable``.
package enum SchemaChange: Hashable, Sendable {
  /// A version must follow in the same entry.
  case define(SchemaID, SchemaDefinition)
  case add(SubjectVersion, SchemaID, team: String)
  case hide(ExactText, [UInt32])
  case purge(ExactText, [UInt32])
  case configure(ExactText, SchemaSettings, team: String)
  /// Raises the counter of IDs.
  case skipIDs(before: UInt32)
}

/// The schema registry's subjects and schemas.
package struct SchemaTable: Hashable, Sendable {
  package static let capacityBytes = 32 << 20
  /// The settings of this subject are those of the registry.
  package static let global = ExactText("")
  /// A row is charged this much beside its texts, which is more than its encoding takes and stands for its indexes.
  private static let rowBytes = 128

  package private(set) var definitions = PagedDictionary<SchemaID, SchemaDefinition>()
  private var subjects = PagedDictionary<ExactText, SchemaSubject>()
  /// It never goes back.
  package private(set) var nextID: UInt32 = 1

  // The rest follows from the above.
  package private(set) var uses = PagedDictionary<SchemaID, Set<SubjectVersion>>()
  /// An import can give one schema several IDs.
  package private(set) var idsByGUID = PagedDictionary<SchemaGUID, Set<SchemaID>>()
  package private(set) var referrers = PagedDictionary<SubjectVersion, Set<SchemaID>>()
  package private(set) var bytesByTeam: [String: Int] = [:]
  package private(set) var byteCount = 0

  package init() {}

  /// A name that was never used has an empty subject.
  package subscript(name: ExactText) -> SchemaSubject { subjects[name] ?? SchemaSubject() }
  package subscript(version: SubjectVersion) -> SchemaSubject.Version? { subjects[version.subject]?[version.number] }

  /// The sorted names that have versions or settings.
  package var names: [ExactText] { subjects.keys.sorted() }

  /// Returns nil if any change does not fit.
  package func applying(_ changes: [SchemaChange]) -> SchemaTable? {
    var table = self
    for change in changes where !table.apply(change) { return nil }
    for case .define(let id, _) in changes where table.uses[id] == nil { return nil }
    return table
  }

  /// Changes nothing unless all changes fit, and the table has space for them.
  mutating func apply(whole changes: [SchemaChange]) {
    // Most entries are a new schema with its first use. Trying each on a copy would take most of a node's start.
    if changes.count == 2, case .define(let id, let definition) = changes[0],
      case .add(let version, id, let team) = changes[1], definitions[id] == nil, self[version] == nil,
      version.subject != Self.global,
      byteCount + Self.bytes(of: definition, in: version.subject, team: team) <= Self.capacityBytes
    {
      for change in changes where !apply(change) { preconditionFailure("schema \(id) was checked, and does not fit") }
    } else if let changed = applying(changes), changed.byteCount <= Self.capacityBytes {
      self = changed
    }
  }

  private mutating func apply(_ change: SchemaChange) -> Bool {
    switch change {
    case .define(let id, let definition):
      guard definitions[id] == nil else { return false }
      definitions[id] = definition
      idsByGUID.insert(id, at: definition.guid)
      for reference in definition.references { referrers.insert(id, at: reference.target) }
      nextID = max(nextID, id.rawValue + 1)
    case .add(let version, let id, let team):
      guard let definition = definitions[id], self[version] == nil, version.subject != Self.global else { return false }
      update(version.subject) { subject in
        let index = subject.versions.sortedIndex { $0.number < version.number }
        subject.versions.insert(.init(number: version.number, id: id, team: team), at: index)
      }
      uses.insert(version, at: id)
      charge(Self.bytes(of: definition, in: version.subject, team: team), to: team)
    case .hide(let name, let numbers):
      update(name) { subject in
        for index in numbers.compactMap(subject.index) { subject.versions[index].isHidden = true }
      }
    case .purge(let name, let numbers):
      // From the back, so that no row has to move.
      for number in numbers.reversed() { purge(SubjectVersion(name, number)) }
    case .configure(let name, let settings, let team):
      chargeSettings(of: name, sign: -1)
      update(name) { subject in
        subject.settings = settings
        subject.team = settings == SchemaSettings() ? "" : team
      }
      chargeSettings(of: name, sign: 1)
    case .skipIDs(let first): nextID = max(nextID, first)
    }
    return true
  }

  /// A definition goes with its last version.
  private mutating func purge(_ version: SubjectVersion) {
    guard let row = self[version], let definition = definitions[row.id] else { return }
    update(version.subject) { subject in
      if let index = subject.index(of: version.number) { subject.versions.remove(at: index) }
    }
    charge(-Self.bytes(of: definition, in: version.subject, team: row.team), to: row.team)
    uses.remove(version, at: row.id)
    guard uses[row.id] == nil else { return }
    definitions[row.id] = nil
    idsByGUID.remove(row.id, at: definition.guid)
    for reference in definition.references { referrers.remove(row.id, at: reference.target) }
  }

  private mutating func update(_ name: ExactText, _ change: (inout SchemaSubject) -> Void) {
    var subject = subjects.removeValue(forKey: name) ?? SchemaSubject()
    change(&subject)
    if subject != SchemaSubject() { subjects[name] = subject }
  }

  /// Each version pays for its definition, so that no team depends on another's keeping it. A hidden one repeats its subject.
  private static func bytes(of definition: SchemaDefinition, in name: ExactText, team: String) -> Int {
    definition.references.reduce(rowBytes + 2 * name.byteCount + team.utf8.count + definition.text.byteCount) {
      $0 + rowBytes + $1.name.utf8.count + $1.target.subject.byteCount
    }
  }

  private mutating func chargeSettings(of name: ExactText, sign: Int) {
    let subject = self[name]
    if subject.settings != SchemaSettings() {
      charge(sign * (Self.rowBytes + name.byteCount + subject.team.utf8.count), to: subject.team)
    }
  }

  private mutating func charge(_ bytes: Int, to team: String) {
    let sum = bytesByTeam[team, default: 0] + bytes
    bytesByTeam[team] = sum == 0 ? nil : sum
    byteCount += bytes
  }
}

extension PagedDictionary where Value: SetAlgebra {
  fileprivate mutating func insert(_ member: Value.Element, at key: Key) {
    var members = removeValue(forKey: key) ?? Value()
    members.insert(member)
    self[key] = members
  }

  fileprivate mutating func remove(_ member: Value.Element, at key: Key) {
    guard var members = removeValue(forKey: key) else { return }
    members.remove(member)
    if !members.isEmpty { self[key] = members }
  }
}
