/// Settings that go by whoever leads, and are not the same on all members.
struct SettingDifferences {
  /// For these, the voters compare their values.
  private static let deleting: Set = ["retention-bytes", "retention-age", "archive-retention", "offsets-retention"]

  let members: [ClusterMember]
  let reports: [NodeReport]

  /// A sentence for each setting.
  var list: [String] {
    let answers = self.members.compactMap { member in self.reports.first { $0.identity == member.identity } }
      .filter { !$0.settings.isEmpty }
    return Set(answers.flatMap(\.settings.keys)).sorted().compactMap { setting in
      // A version that does not tell of it has no say.
      let values = answers.compactMap { answer in answer.settings[setting].map { (answer.identity.name, $0) } }
      guard Set(values.map(\.1)).count > 1 else { return nil }
      let list = values.map { "\($1) on \($0)" }.joined(separator: ", ")
      let effect =
        Self.deleting.contains(setting) ? "the value that keeps the most counts" : "what counts changes with the leader"
      return "\(setting) differs: \(list); \(effect), so give all nodes the same"
    }
  }
}
