import KubernetesClient

/// The rules for a user's Secret that hold whoever signs its certificate.
extension CertificateSecret {
  /// After the log's own Secrets those of teams are written within minutes. In seconds.
  private static let timeForTeams: Int64 = 600

  /// The time from which everybody could read what the operator last wrote.
  static func lastWrite(ofLog own: [Self], ofTeams teams: [Self]) -> Int64? {
    guard let written = own.compactMap(\.writtenAt).max() else { return nil }
    // When those in other namespaces were written, others can say too: nobody is to put a stage off for ever.
    return max(written, min(teams.compactMap(\.writtenAt).max() ?? written, written + timeForTeams))
  }

  /// Why it is to be written again, though its certificates are right.
  func flaw(of user: CertifiedUser, _ builder: ObjectBuilder) -> Flaw? {
    if let flaw = filesFlaw(user, builder) { return flaw }
    let annotations = builder.annotations(of: user)
    let frame = builder.certificateSecret(
      user.secret.name, .user, type: Names.tlsSecret, labels: user.metadata.labels, annotations: annotations, data: nil,
      owner: user.owner)
    let drift = drift(frame)
    guard let object,
      drift != nil || Names.metadataRecords.contains(where: { annotations[$0] != object.annotations[$0] })
    else { return nil }
    return builder.hasMetadata(of: user, object)
      ? drift : (.specChanged, "its labels or annotations differ from those that the user asks for")
  }

  private func filesFlaw(_ user: CertifiedUser, _ builder: ObjectBuilder) -> Flaw? {
    let password = user.hasPassword ? GeneratedPassword.kept(in: contents) : nil
    if user.hasPassword, password == nil, contents.has(Names.passwordKey) {
      return (
        .passwordReplaced,
        "its password is replaced by a generated one, because it is not \(GeneratedPassword.requirement)"
      )
    }
    if user.hasPassword, password == nil { return (.passwordsChanged, "it has no generated password") }
    if !user.hasPassword, Names.loginKeys.contains(where: contents.has) {
      return (.passwordsChanged, "the user no longer logs in with a password")
    }
    if !builder.spec.hasSchemaRegistry, Names.registryKeys.contains(where: contents.has) {
      return (.surplus, "the log no longer has a schema registry")
    }
    let files = builder.clientFiles(of: user, password: password) { contents[$0] }
    if object?.listenerKeys.contains(where: { files[$0] == nil }) == true {
      return (.surplus, "it has settings for a listener that is not open to it")
    }
    guard let key = files.keys.sorted().first(where: { contents[$0] != files[$0] }) else { return nil }
    return contents.has(key) ? (.addressChanged, "\(key) is out of date") : (.missing, "it has no \(key)")
  }
}

extension ObjectBuilder {
  func ownershipStep(_ user: CertifiedUser, _ observation: Observation) -> Step? {
    let object = observation.objects[user.secret]
    if let owner = user.owner, object?.controllerUID != owner.uid, needsSecret(user.secret) {
      return Step(
        action: .refuse, object: user.secret, reason: .notOwned,
        because: "the name is taken by ProgLog \(name); give the ProgLogUser another name")
    }
    return object.flatMap { Ownership(observation, user: user.owner).step(for: $0, user.secret, subject: user.name) }
  }
}
