extension ObjectBuilder {
  /// With 256 grants, they fit into the 2,048 entries and 256 KiB that logd reads.
  private static let mostQuotas = 1000

  var quotas: UserAllotment {
    let users = inputs.teams.accepted.filter { $0.settings.quotas != UserSettings.Quotas() }
    return UserAllotment(users, entries: Self.mostQuotas, of: identity)
  }

  /// The part `users` of the servers' limits; empty if no user has a quota.
  var quotasText: String {
    let lines = quotas.granted.map { user in
      let rates = [
        ("produce-rate", user.settings.quotas.produceRate), ("consume-rate", user.settings.quotas.consumeRate),
      ].compactMap { key, rate in rate.map { "\(key): \($0)" } }
      return "  \(user.subject.quotedForYAML): {\(rates.joined(separator: ", "))}\n"
    }
    return lines.isEmpty ? "" : "users:\n" + lines.sorted().joined()
  }
}
