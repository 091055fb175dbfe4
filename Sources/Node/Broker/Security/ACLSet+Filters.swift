import LogFormat
import ReplicatedState

extension ACLSet {
  /// Indexing all ACLs by name costs about as much as this many filters that each visit all of them.
  private static let filtersWorthAnIndex = 16

  /// The ACLs that each filter selects, in order. One that several select counts for the first. Use it off the event loop.
  func selected(byEach filters: [ACLFilter]) -> [[ACL]] {
    let scans = filters.count { $0.name != nil && $0.principal == nil }
    let byName = scans > Self.filtersWorthAnIndex ? Dictionary(grouping: selected(by: ACLFilter()), by: \.name) : nil
    var seenFilters = Set<ACLFilter>()
    var seen = Set<ACL>()
    return filters.map { filter in
      guard seenFilters.insert(filter).inserted else { return [] }
      guard let byName, let names = filter.possibleNames else {
        return selected(by: filter).filter { seen.insert($0).inserted }
      }
      return names.flatMap { byName[$0] ?? [] }.filter { filter.selects($0) && seen.insert($0).inserted }.sorted()
    }
  }
}

extension ACLFilter {
  /// The names that a selected ACL can have; nil: any.
  fileprivate var possibleNames: [ExactText]? {
    guard let name else { return nil }
    guard pattern == .match else { return [name] }
    let bytes = name.text.utf8.prefix(ACL.maximumNameBytes)
    let prefixes = (0...bytes.count).compactMap { String(validating: bytes.prefix($0), as: UTF8.self) }
    return prefixes.map { ExactText($0) } + [ACL.wildcard]
  }
}
