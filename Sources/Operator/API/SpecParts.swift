import KubernetesClient

/// A ProgLog's spec as parts that are valid or invalid by themselves, so that one mistake stops nothing else.
///
/// A part is a field of the spec or of `spec.kafka`, or one user, grant or listener. Removing such an entry is no part,
/// so no other mistake holds up a revocation.
enum SpecParts {
  private struct Part {
    var path: [String]
    /// The place of an entry in the list at `path`.
    var index: Int?

    var name: String { "spec." + path.joined(separator: ".") + (index.map { "[\($0)]" } ?? "") }

    func contains(field: String) -> Bool { field == name || [".", "["].contains { field.hasPrefix(name + $0) } }
  }

  /// The lists whose entries are parts, with the fields that identify an entry.
  private static let lists = [
    ["users"]: ["name"], ["grants"]: ["namespace", "prefix"], ["kafka", "listeners"]: ["name"],
  ]
  /// A message names at most so many fields.
  private static let mostNames = 6

  /// Reads a spec in which each invalid part has its last valid value.
  /// - Returns: The result of `read`, and a sentence about each mistake.
  /// - Throws: The first mistake, if the last valid values do not help either.
  static func read<Value>(
    _ wanted: JSONValue, lastValid: JSONValue?, with read: (JSONValue) throws(InvalidSpec) -> Value
  ) throws(InvalidSpec) -> (value: Value, faults: [String]) {
    func outcome(_ spec: JSONValue) -> Result<Value, InvalidSpec> {
      Result { () throws(InvalidSpec) in try read(spec) }
    }
    var spec = wanted
    var faults: [(error: InvalidSpec, path: [String], sentence: String)] = []
    while true {
      let error: InvalidSpec
      switch outcome(spec) {
      case .success(let value): return (value, faults.map(\.sentence))
      case .failure(let found): error = found
      }
      guard let lastValid else { throw error }
      let parts = changedParts(of: spec, since: lastValid)
      // A rule about two fields names only one of them, which may be the one that has not changed. And an entry may
      // depend on one that was removed.
      let culprit =
        parts.first { $0.contains(field: error.field) }
        ?? (parts + entries(ofListAt: error.field, in: spec)).first { part in
          guard case .failure(let other) = outcome(reverting(part, in: spec, to: lastValid)) else { return true }
          return other != error
        }
      guard let part = culprit ?? parts.first else { throw faults.first?.error ?? error }
      let count = value(at: part.path, in: spec)?.array?.count
      spec = reverting(part, in: spec, to: lastValid)
      // Entries move up when one is left out, so a second mistake in a list would have a wrong index.
      guard !faults.contains(where: { $0.path == part.path }) else { continue }
      let isLeftOut = part.index != nil && value(at: part.path, in: spec)?.array?.count != count
      let fate = "\(part.name) \(isLeftOut ? "is left out" : "stays as it was")"
      faults.append((error, part.path, "\(error). Until that is corrected, \(fate)"))
    }
  }

  /// Names the fields that differ, such as `spec.image and spec.resources.limits`; nil if none does.
  /// - Parameter ignored: Fields of the spec itself that do not count.
  static func changes(from old: JSONValue?, to new: JSONValue, ignoring ignored: Set<String> = []) -> String? {
    guard let old else { return nil }
    let paths = differences(old, new, at: []) { $0.count < 2 }.filter { !ignored.contains($0[0]) }
    var names = paths.map { Part(path: $0).name }
    if names.count > mostNames { names[(mostNames - 1)...] = ["\(names.count - mostNames + 1) more fields"] }
    guard let last = names.popLast() else { return nil }
    return names.isEmpty ? last : "\(names.joined(separator: ", ")) and \(last)"
  }

  /// Whole fields come first: they are few, and more often the cause of a mistake in another part.
  private static func changedParts(of spec: JSONValue, since last: JSONValue) -> [Part] {
    let parts = differences(last, spec, at: []) { $0.isEmpty || $0 == ["kafka"] }.flatMap { path -> [Part] in
      guard lists[path] != nil, let entries = (value(at: path, in: spec) ?? []).array else { return [Part(path: path)] }
      let known = Set(value(at: path, in: last)?.array ?? [])
      return entries.indices.filter { !known.contains(entries[$0]) }.map { Part(path: path, index: $0) }
    }
    return parts.filter { $0.index == nil } + parts.filter { $0.index != nil }
  }

  private static func entries(ofListAt field: String, in spec: JSONValue) -> [Part] {
    lists.keys.filter { Part(path: $0).name == field }.flatMap { path in
      (value(at: path, in: spec)?.array ?? []).indices.reversed().map { Part(path: path, index: $0) }
    }
  }

  private static func differences(
    _ old: JSONValue?, _ new: JSONValue?, at path: [String], descends: ([String]) -> Bool
  ) -> [[String]] {
    guard old != new else { return [] }
    guard descends(path), let before = (old ?? [:]).object, let after = (new ?? [:]).object else {
      return path.isEmpty ? [] : [path]
    }
    return Set(before.keys).union(after.keys).sorted().flatMap {
      differences(before[$0], after[$0], at: path + [$0], descends: descends)
    }
  }

  private static func reverting(_ part: Part, in spec: JSONValue, to last: JSONValue) -> JSONValue {
    var former = value(at: part.path, in: last)
    if let index = part.index, var entries = value(at: part.path, in: spec)?.array {
      let entry = entries.remove(at: index)
      let keys = lists[part.path] ?? []
      let old = former?.array?.first { old in keys.allSatisfy { old[$0] == entry[$0] } && !entries.contains(old) }
      if let old, old != entry { entries.insert(old, at: index) }
      former = .array(entries)
    }
    return replacing(part.path[...], in: spec, with: former)
  }

  private static func value(at path: [String], in spec: JSONValue) -> JSONValue? {
    path.reduce(Optional(spec)) { $0?[$1] }
  }

  private static func replacing(_ path: ArraySlice<String>, in object: JSONValue, with new: JSONValue?) -> JSONValue {
    guard let key = path.first else { return object }
    var object = object
    object[key] = path.count == 1 ? new : .some(replacing(path.dropFirst(), in: object[key] ?? [:], with: new))
    return object
  }
}
