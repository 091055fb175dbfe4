import Broker

extension ClientAddressBook {
  /// Says why Kafka's clients could not reach every possible leader by these addresses. An empty book exposes nobody, and has no problem.
  func problem(forMembers names: [String]) -> String? {
    guard !members.isEmpty, sharedAddress == nil else { return nil }
    let missing = names.filter { members[$0] == nil }
    guard missing.isEmpty else { return "no address is listed for \(missing.joined(separator: ", "))" }
    let sharing = names.filter { name in names.count { members[$0] == members[name] } > 1 }
    return sharing.isEmpty ? nil : "\(sharing.joined(separator: ", ")) share an address, but not all that are listed do"
  }
}
