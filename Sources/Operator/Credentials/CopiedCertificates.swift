import Certificates
import FoundationEssentials
import KubernetesClient
import ProgLogAPI
import ProgLogClient
import X509

/// The desired contents of the servers' Secret when its certificates come from Secrets that somebody else writes.
///
/// Others renew when they like, and may change their authority between two pods. So trust goes ahead here as well: a
/// certificate of an authority that is new waits until every server trusts it, and an authority that is in no Secret
/// any more is dropped once every server shows what it does not vouch for.
struct CopiedCertificates {
  private let builder: ObjectBuilder
  private let observation: Observation
  private let trust: ServerTrust
  /// The Secret that the servers currently use.
  var server: CertificateSecret { trust.secret }
  private let users: [IssuedUser]
  private var pairs: [String: KeyPair] = [:]
  /// With an issuer, the operator's own key pair is copied too, to have the former one until all trust the next.
  private var admin: KeyPair?
  /// The authorities of all sources.
  private var issuing: [Certificate] = []
  private var trusted: [Certificate] = []
  private var problems: [Step] = []
  private var waits: [Step] = []

  init(_ builder: ObjectBuilder, _ observation: Observation) {
    self.builder = builder
    self.observation = observation
    let trust = ServerTrust(builder, observation)
    self.trust = trust
    users = builder.inputs.issuance.users.map { IssuedUser($0, trust, builder, observation) }
    let sources = readSources()
    let adminSource = readAdminSource()
    if builder.hasIssuer { admin = trust.choose(adminSource?.pair, over: trust.adminPair) ?? adminSource?.pair }
    let clients = [(source: adminSource, pair: admin)] + users.map { (source: $0.source, pair: $0.pair) }
    issuing = Self.distinct(
      (builder.inputs.ordinals.map { sources[$0] } + clients.map(\.source)).flatMap { $0?.trusted ?? [] })
    trusted = Self.distinct(server.trusted + issuing)
    for client in clients where client.source?.pair.certificateText != client.pair?.certificateText {
      if let anchor = client.source.flatMap({ trust.anchor(of: $0.pair) }) { add(podWaits(before: anchor)) }
    }
    for ordinal in builder.inputs.ordinals { choose(ordinal, sources[ordinal]) }
    drop(all: issuing, isComplete: sources.count == builder.inputs.ordinals.count)
  }

  var steps: [Step] { [copyStep].compactMap(\.self) + waits + problems + users.flatMap(\.steps) }

  /// The whole contents, without the keyring; nil while there is nothing to copy.
  var data: [String: String]? {
    guard !pairs.isEmpty, let trust = try? TrustBundle(trusted).text() else { return nil }
    var data = [Names.trustKey: trust]
    data[Names.adminCertificate] = admin?.certificateText
    data[Names.adminKey] = admin?.keyText
    for (pod, pair) in pairs {
      // A node's certificate is a server's as well.
      (data[Names.nodeCertificate(pod)], data[Names.nodeKey(pod)]) = (pair.certificateText, pair.keyText)
      (data[Names.serverCertificate(pod)], data[Names.serverKey(pod)]) = (pair.certificateText, pair.keyText)
    }
    return data
  }

  /// A fingerprint of the certificates alone, since they identify their keys.
  var digest: String {
    var certificates = (data ?? [:]).filter { $0.key.hasSuffix(".crt") }
    // The time of grace thus starts again when the last user leaves an authority, even if that is a team's.
    if !users.isEmpty { certificates["issuing"] = issuing.map(\.fingerprint).sorted().joined() }
    return Fingerprint(.object(certificates.mapValues { .string($0) })).text
  }

  var leaves: [Certificate] { presented.map(\.leaf) }
  private var presented: [KeyPair] { Array(pairs.values) + ([admin] + users.map(\.pair)).compactMap(\.self) }
  private var isDigestWritten: Bool { server.object?.annotations[Names.digestAnnotation] == digest }
  var authorities: [Certificate] { trusted }

  func leaf(of pod: String) -> Certificate? { pairs[pod]?.leaf }

  private var copyStep: Step? {
    guard let data, let because = reasonToCopy(data) else { return nil }
    return Step(
      action: .certify(.copySecrets(digest: digest)), object: reference, reason: because.0, because: because.1,
      heldBackBy: server.obstacle(builder))
  }

  private func reasonToCopy(_ data: [String: String]) -> (Step.Reason, String)? {
    guard server.object != nil else { return (.certificateMissing, "it does not exist") }
    if let key = data.keys.sorted().first(where: { server.contents[$0] != data[$0] }) {
      return (.specChanged, "\(key) differs from its source")
    }
    guard GossipKeyring.isUsable(server.contents[Names.gossipKeyring]) else {
      return (.certificateMissing, "there is no \(Names.gossipKeyring)")
    }
    guard server.object?.annotations[Names.podsAnnotation] == builder.podsText else {
      return (.surplus, "the pods are now \(builder.podsText)")
    }
    guard isDigestWritten else { return (.authorityRoll, "its sources have changed") }
    let frame = builder.certificateSecret(
      reference.name, .certificates, type: Names.opaqueSecret, annotations: [:], data: nil)
    return server.drift(frame)
  }

  private var reference: ObjectReference {
    ObjectReference(type: .secret, name: Names.serverSecret(builder.name))
  }

  private static func distinct(_ certificates: [Certificate]) -> [Certificate] {
    var seen: Set<Certificate> = []
    return certificates.filter { seen.insert($0).inserted }
  }
}

// MARK: - What there is

extension CopiedCertificates {
  private mutating func readSources() -> [Int: CopiedCertificate] {
    guard let prefix = builder.spec.tls.secretPrefix else {
      problems.append(
        Step(
          action: .refuse, object: ObjectReference(type: .progLog, name: builder.name), reason: .invalidSpec,
          because: "spec.tls.mode is Secrets, so spec.tls.secretPrefix must say which Secrets to copy"))
      return [:]
    }
    var sources: [Int: CopiedCertificate] = [:]
    for ordinal in builder.inputs.ordinals {
      let pod = Names.pod(builder.name, ordinal)
      let source = ObjectReference(type: .secret, name: Names.copiedSecret(prefix, ordinal))
      guard let object = observation.objects[source] else {
        problems.append(
          Step(
            action: .await, object: source, reason: .secretMissing,
            because: "it does not exist; it must hold \(Names.certificateKey), \(Names.privateKeyKey) and "
              + "\(Names.trustKey) for Pod \(pod)"))
        continue
      }
      let host = Names.memberHost(builder.name, ordinal, in: builder.identity.namespace)
      do throws(LeafProblem) {
        sources[ordinal] = try CopiedCertificate(object, pod: pod, host: host, time: observation.time)
      } catch {
        problems.append(
          Step(action: .refuse, object: source, reason: .certificateInvalid, because: "Pod \(pod): \(error.text)"))
      }
    }
    return sources
  }

  private mutating func readAdminSource() -> CopiedCertificate? {
    guard builder.hasIssuer, let name = builder.spec.tls.adminSecret, let object = observation[.secret, name] else {
      return nil
    }
    do { return try CopiedCertificate(object, time: observation.time) } catch {
      let source = ObjectReference(type: .secret, name: name)
      problems.append(Step(action: .refuse, object: source, reason: .issuerUnavailable, because: error.text))
      return nil
    }
  }

  /// The key pair that a pod presents now, if it is valid and trusted.
  private func current(_ pod: String) -> KeyPair? {
    let keys = (Names.nodeCertificate(pod), Names.nodeKey(pod))
    guard let pair = try? KeyPair(server.contents, certificate: keys.0, key: keys.1),
      (try? pair.checkDates(observation.time)) != nil, pair.anchor(among: trusted, at: observation.time) != nil
    else { return nil }
    return pair
  }
}

// MARK: - What is to be

extension CopiedCertificates {
  private mutating func choose(_ ordinal: Int, _ source: CopiedCertificate?) {
    let pod = Names.pod(builder.name, ordinal)
    let current = current(pod)
    guard let source else {
      pairs[pod] = current
      return
    }
    let canWait = current != nil || !observation.answers.isEmpty && builder.awaitsCertificate(ordinal, observation)
    guard canWait, current?.certificateText != source.pair.certificateText,
      let anchor = source.pair.anchor(among: trusted, at: observation.time), !isInUse(anchor)
    else {
      pairs[pod] = source.pair
      return
    }
    let waits = waits(before: anchor)
    add(waits)
    pairs[pod] = waits.isEmpty ? source.pair : current
  }

  /// The waits that must end before anybody may present a certificate that `anchor` has signed.
  private func waits(before anchor: Certificate) -> [Step] {
    let because = "it does not trust \(anchor.subject) yet"
    guard server.trusted.contains(anchor) else { return [wait(.secret, reference.name, because)] }
    return podWaits(before: anchor) + graceStep
  }

  private func podWaits(before anchor: Certificate) -> [Step] {
    trust.pods(lacking: anchor).map { wait(.pod, $0, "it does not trust \(anchor.subject) yet") }
  }

  private mutating func add(_ steps: [Step]) { waits += steps.filter { !waits.contains($0) } }

  /// Whether a server shows what an authority has signed already.
  private func isInUse(_ anchor: Certificate) -> Bool {
    server.trusted.contains(anchor)
      && builder.inputs.ordinals.contains { current(Names.pod(builder.name, $0))?.anchor(among: [anchor]) != nil }
  }

  /// - Parameter isComplete: whether every Secret could be read: who knows what the others hold?
  private mutating func drop(all authorities: [Certificate], isComplete: Bool) {
    guard isComplete, trusted.count > authorities.count else { return }
    guard presented.allSatisfy({ $0.anchor(among: authorities) != nil }) else { return }
    let isCopied = pairs.allSatisfy { pod, pair in
      server.contents[Names.nodeCertificate(pod)] == pair.certificateText
        && server.contents[Names.serverCertificate(pod)] == pair.certificateText
    }
    guard isCopied, isDigestWritten, waits.isEmpty else { return }
    let shown = Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, $0.value.leaf.fingerprint) })
    let lagging = runningPods { pod, report in
      report.peer.certificate != shown[pod] || report.server.certificate != shown[pod]
    }
    waits = lagging.map { wait(.pod, $0, "it does not present its new certificate yet") } + graceStep
    if waits.isEmpty { trusted = authorities }
  }

  /// One that does not answer is as far behind as can be.
  private func runningPods(that lag: (String, NodeTLSReport) -> Bool) -> [String] {
    observation.answers.keys.sorted().filter { pod in
      observation.answers[pod]?.report?.tls.map { lag(pod, $0) } ?? true
    }
  }

  private func wait(_ type: ResourceType, _ name: String, _ because: String) -> Step {
    Step(
      action: .await, object: ObjectReference(type: type, name: name), reason: .trustSpreading, because: because)
  }

  private var graceStep: [Step] {
    if users.contains(where: \.isBehind) {
      return [wait(.secret, reference.name, "users' Secrets must be written first")]
    }
    guard observation.time < graceEnd else { return [] }
    return [
      wait(
        .secret, reference.name,
        "clients have until \(DateText.text(Date(seconds: graceEnd))) to load the authorities to trust")
    ]
  }

  /// When all that was written is known to everybody.
  var graceEnd: Int64 {
    let written = CertificateSecret.lastWrite(
      ofLog: [server] + users.filter { $0.user.owner == nil }.map(\.secret),
      ofTeams: users.filter { $0.user.owner != nil }.map(\.secret))
    return (written ?? observation.time) + builder.spec.tls.trustGracePeriod
  }
}

extension ObjectBuilder {
  /// Whether a pod is to be added to a running log, and has no certificate in its Secret yet. After a change of the
  /// authority, that takes the time of grace.
  func awaitsCertificate(_ ordinal: Int, _ observation: Observation) -> Bool {
    guard inputs.tlsMode == .secrets, hasIssuer, observation.pod(ordinal) == nil,
      let secret = observation[.secret, Names.serverSecret(name)]
    else { return false }
    return !SecretContents(secret).has(Names.nodeCertificate(Names.pod(name, ordinal)))
  }
}
