import Certificates
import FoundationEssentials
import KubernetesClient
import X509

/// Which of the users' certificates the servers accept: those that were issued to the present user of each name.
///
/// ProgLogUsers need no memory of deleted ones: every name with a `/` that is not listed is refused. Names of `spec.users`
/// cannot be told from those of certificates that were issued by hand, so removed ones stay listed. With an issuer that
/// holds for ProgLogUsers too, because teams may have certificates that the operator has never seen.
struct CertificateValidity: Sendable, Hashable {
  private struct Entry: Sendable, Hashable {
    /// The earliest `notBefore` that is accepted, in seconds since 1970; nil: any.
    var from: Int64?
    /// The UID of the ProgLogUser, `listed` or `removed`. A comment to the servers, which the next pass reads back.
    var owner: String
  }

  /// logd looks for it beside its policy; earlier releases do not.
  static let file = "valid-certificates.yaml"
  private static let listed = "spec.users"
  private static let otherTeamUsers = "  \"*/*\": none\n"
  private static let exemptions = "  \"admin:*\": all\n  \"node:*\": all\n"
  private static let removed = "removed"
  /// How many names that have left `spec.users` are remembered: at most 100 KiB of the ConfigMap.
  static let mostRemoved = 1024
  private static let backdating = Lifetime.backdating.components.seconds

  /// By subject.
  private var entries: [String: Entry] = [:]
  private(set) var isOfIssuer = false

  init() {}

  init(_ builder: ObjectBuilder, _ observation: Observation) {
    guard builder.inputs.tlsMode != .disabled else { return }
    let text = observation[.configMap, Names.configMap(builder.name)]?.content[path: "data", Self.file]?.string
    if builder.inputs.tlsMode == .secrets {
      // Removing `issuerRef` lifts no revocation.
      guard builder.hasIssuer || text?.hasSuffix(Self.otherTeamUsers) == false else { return }
      isOfIssuer = true
    }
    let before = Self.entries(in: text ?? "")
    let users = observation.ofTeams(.progLogUser)
    let created = Dictionary(users.map { ($0.uid, $0.creationTime ?? "") }) { one, _ in one }
    for user in builder.certifiedUsers {
      // Whatever the clocks say, the certificate in a user's own Secret is accepted.
      let secret = observation.objects[user.secret]
      let isOwn =
        secret?.controllerUID == user.owner?.uid ?? builder.identity.uid
        || isOfIssuer && Issuance.bringsOwnCertificate(user, secret)
      let issued = isOwn ? Self.start(of: secret) : nil
      let known = before[user.name]
      guard let uid = user.owner?.uid, !isOfIssuer else {
        let owner = user.owner?.uid ?? Self.listed
        let isSuccessor = known.map { ![owner, Self.removed].contains($0.owner) } ?? false
        let from = isSuccessor ? created[owner].flatMap(OperatorClock.seconds(of:)) : known?.from
        entries[user.name] = Entry(from: from.map { min($0, issued ?? $0) }, owner: owner)
        continue
      }
      let creation = created[uid].flatMap(OperatorClock.seconds(of:)).map { $0 - Self.backdating }
      // It never rises for one user, so that a renewal leaves the previous certificate valid.
      let candidates: [Int64?] = [creation, issued, known?.owner == uid ? known?.from : nil]
      entries[user.name] = Entry(from: candidates.compactMap(\.self).min(), owner: uid)
    }
    // A mistake in a ProgLogUser takes its rights away, and must not revoke a team's own certificate for good.
    for key in builder.inputs.teams.refused.keys where isOfIssuer { entries["\(key)"] = before["\(key)"] }
    rememberRemoved(before, time: observation.time)
  }

  private mutating func rememberRemoved(_ before: [String: Entry], time: Int64) {
    // cert-manager does not backdate.
    let afterNow = time - (isOfIssuer ? 0 : Self.backdating) + 1
    let gone = before.filter { entries[$0.key] == nil && (isOfIssuer || Syntax.isUserName($0.key)) }.map {
      name, entry in
      (from: entry.owner == Self.removed ? entry.from ?? afterNow : afterNow, name: name)
    }
    // No team can push a name of `spec.users` out of the list.
    let newest = gone.sorted(by: >)
    let ranked = newest.filter { Syntax.isUserName($0.name) } + newest.filter { !Syntax.isUserName($0.name) }
    for (from, name) in ranked.prefix(Self.mostRemoved) {
      entries[name] = Entry(from: from, owner: Self.removed)
    }
  }

  private static func start(of secret: KubernetesObject?) -> Int64? {
    guard let text = SecretContents(secret)[Names.certificateKey],
      let leaf = try? PEM.certificates(in: text).first
    else { return nil }
    // A team can write its Secret, and one time that the servers cannot read would void the whole file.
    return max(0, Int64(leaf.notValidBefore.timeIntervalSince1970))
  }

  // MARK: The file

  var text: String {
    let lines = entries.sorted { $0.key < $1.key }.map { subject, entry in
      let from = entry.from.map { DateText.text(Date(seconds: $0)) } ?? "all"
      return "  \(subject.quotedForYAML): \(from) # \(entry.owner)\n"
    }
    // A name of `spec.users` may also be that of a server, the operator or a copier, whose certificates must stay valid.
    let mayHitOthers = entries.contains { $0.value.from != nil && Syntax.isUserName($0.key) }
    return "subjects:\n" + lines.joined() + (mayHitOthers ? Self.exemptions : "")
      + (isOfIssuer ? "" : Self.otherTeamUsers)
  }

  private static func entries(in text: String) -> [String: Entry] {
    var entries: [String: Entry] = [:]
    for line in text.split(separator: "\n") {
      let words = line.split(separator: " ")
      guard words.count == 4, words[0].hasPrefix("\""), words[0].hasSuffix("\":"), words[2] == "#" else { continue }
      entries[String(words[0].dropFirst().dropLast(2))] = Entry(
        from: OperatorClock.seconds(of: String(words[1])), owner: String(words[3]))
    }
    return entries
  }
}
