import Basics
import Certificates
import FoundationEssentials
import KubernetesClient
import ProgLogClient
import X509

/// A certificate that a port presents instead of the servers' own. Servers mount the Secret themselves; the operator only
/// reports on it.
struct OwnCertificate {
  var secret: ObjectReference
  var chain = Names.certificateKey
  var key = Names.privateKeyKey
  /// Those that clients are told of.
  var hosts: [String]
  /// The field or the listener that names the Secret, for messages.
  var owner: String

  func keyPair(in observation: Observation) throws(LeafProblem) -> KeyPair {
    try KeyPair(SecretContents(observation.objects[secret]), certificate: chain, key: key)
  }
}

extension Planner {
  /// Among the settings that a server reports: `loaded` or `missing`. A pod from before the field has neither.
  static let externalCertificateSetting = "kafka-external-certificate"
  /// Issuers renew a certificate with a third of its life left. With this share left, that has evidently failed.
  private static let overdueShareOfLife = 0.1

  func externalCertificate(_ situation: Situation) -> [Step] {
    guard let certificate = situation.externalCertificate else { return [] }
    if let fault = fault(of: certificate, situation) { return [fault] }
    return situation.wanted.compactMap(situation.pod).compactMap { loading(certificate.secret, by: $0, situation) }
  }

  /// Reports a certificate that clients would refuse, now or soon.
  func fault(of certificate: OwnCertificate, _ situation: Situation) -> Step? {
    let observation = situation.observation
    guard observation.objects[certificate.secret] != nil else {
      return refuse(
        .externalCertificateInvalid, certificate.secret,
        because: "\(certificate.owner) names it, but it does not exist; create it with \(certificate.chain) and "
          + "\(certificate.key). Until then, servers that have not loaded it present their own certificates")
    }
    let leaf: Certificate
    do { leaf = try Self.check(certificate, observation) } catch {
      return refuse(
        .externalCertificateInvalid, certificate.secret,
        because: "\(certificate.owner) names it, but clients cannot use its certificate: \(error.text)")
    }
    let left = leaf.notValidAfter.timeIntervalSince(Date(seconds: observation.time))
    guard left < Self.overdueShareOfLife * leaf.notValidAfter.timeIntervalSince(leaf.notValidBefore) else { return nil }
    return refuse(
      .certificateExpiring, certificate.secret,
      because:
        "\(certificate.owner) names it, and its certificate expires at \(DateText.text(leaf.notValidAfter)): renew it")
  }

  private static func check(
    _ certificate: OwnCertificate, _ observation: Observation
  ) throws(LeafProblem) -> Certificate {
    let pair = try certificate.keyPair(in: observation)
    try pair.checkDates(observation.time)
    let identity = try pair.identity()
    guard identity.satisfies(.server) else { throw .invalid("it lacks the usage serverAuth") }
    let uncovered = Set(certificate.hosts).filter { host in
      let exact = CertificateWork.LeafRequest.alternativeName(host)
      return !identity.names.contains { $0 == exact || $0.covers(host) }
    }
    guard uncovered.isEmpty else {
      throw .invalid("its alternative names lack \(uncovered.sorted().joined(separator: ", "))")
    }
    return pair.leaf
  }

  private func loading(_ secret: ObjectReference, by pod: KubernetesObject, _ situation: Situation) -> Step? {
    guard let state = situation.cluster.reports[pod.name]?.settings[Self.externalCertificateSetting], state != "loaded"
    else { return nil }
    return pending(
      .externalCertificatePending, situation.reference(pod: pod.name),
      because: "it has not loaded \(secret) yet; if that takes more than two minutes, its log says why")
  }
}

extension Situation {
  var ownCertificates: [OwnCertificate] {
    [externalCertificate].compactMap(\.self) + spec.kafka.listeners.compactMap(ownCertificate)
  }

  fileprivate var externalCertificate: OwnCertificate? {
    builder.externalCertificateSecret.map { name in
      OwnCertificate(
        secret: ObjectReference(type: .secret, name: name),
        hosts: (builder.externalBrokers.map(\.address) + [builder.externalBootstrap].compactMap(\.self)).map(\.host),
        owner: "spec.kafka.external.certificateSecret")
    }
  }

  func ownCertificate(of listener: ProgLogSpec.Listener) -> OwnCertificate? {
    listener.certificate.map {
      OwnCertificate(
        secret: ObjectReference(type: .secret, name: $0.secret), chain: $0.chain, key: $0.key,
        hosts: builder.hosts(of: listener), owner: "the listener \(listener.name)")
    }
  }

  /// When the first of `ownCertificates` expires, in seconds since 1970. 0 if one cannot be read, so that the same alert
  /// fires; nil if the spec has none.
  var externalCertificateExpiry: Int64? {
    ownCertificates.map { certificate in
      (try? certificate.keyPair(in: observation)).map { Int64($0.leaf.notValidAfter.timeIntervalSince1970) } ?? 0
    }.min()
  }
}
