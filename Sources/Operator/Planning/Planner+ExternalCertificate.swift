import Basics
import Certificates
import FoundationEssentials
import KubernetesClient
import ProgLogClient
import X509

/// The certificate of `spec.kafka.external.certificateSecret`. Servers mount the Secret themselves; the operator only reports on it.
extension Planner {
  /// Among the settings that a server reports: `loaded` or `missing`. Releases without the feature do not have it.
  static let externalCertificateSetting = "kafka-external-certificate"

  func externalCertificate(_ situation: Situation) -> [Step] {
    guard let name = situation.builder.externalCertificateSecret else { return [] }
    let reference = ObjectReference(type: .secret, name: name)
    guard let secret = situation.observation.objects[reference] else {
      return [
        refuse(
          .externalCertificateInvalid, reference,
          because: "spec.kafka.external.certificateSecret names it, but it does not exist; create it with "
            + "\(Names.certificateKey) and \(Names.privateKeyKey). Until then, servers that have not loaded it present "
            + "their own certificates")
      ]
    }
    do {
      try Self.check(externalCertificate: secret, situation)
    } catch {
      return [
        refuse(
          .externalCertificateInvalid, reference,
          because: "Kafka's clients outside the cluster cannot use its certificate: \(error.text)")
      ]
    }
    return situation.wanted.compactMap(situation.pod).compactMap { loading(reference, by: $0, situation) }
  }

  private static func check(externalCertificate secret: KubernetesObject, _ situation: Situation) throws(LeafProblem) {
    let pair = try KeyPair(SecretContents(secret), certificate: Names.certificateKey, key: Names.privateKeyKey)
    try pair.checkDates(situation.observation.time)
    let identity = try pair.identity()
    guard identity.satisfies(.server) else { throw .invalid("it lacks the usage serverAuth") }
    let builder = situation.builder
    let hosts = Set(builder.externalBrokers.map(\.address.host) + [builder.externalBootstrap?.host].compactMap(\.self))
    let uncovered = hosts.filter { host in
      let exact = CertificateWork.LeafRequest.alternativeName(host)
      return !identity.names.contains { $0 == exact || $0.covers(host) }
    }
    guard uncovered.isEmpty else {
      throw .invalid("its alternative names lack \(uncovered.sorted().joined(separator: ", "))")
    }
  }

  private func loading(_ secret: ObjectReference, by pod: KubernetesObject, _ situation: Situation) -> Step? {
    guard let report = situation.cluster.reports[pod.name] else { return nil }
    switch report.settings[Self.externalCertificateSetting] {
    case "loaded": return nil
    case .some:
      return pending(
        .externalCertificatePending, situation.reference(pod: pod.name),
        because: "it has not loaded \(secret) yet; if that takes more than two minutes, its log says why")
    case nil:
      // A pod that does not mount the Secret yet is going to be restarted, and the plan says so.
      let mounted = (pod.spec["volumes"]?.array ?? []).map { $0["name"] }
      guard situation.builder.externalCertificateVolumes.allSatisfy({ mounted.contains($0["name"]) }) else {
        return nil
      }
      return refuse(
        .externalCertificateInvalid, situation.reference(pod: pod.name),
        because: "its release of logd ignores spec.kafka.external.certificateSecret and presents its own certificate; "
          + "use a newer image")
    }
  }
}

extension Situation {
  /// When the certificate of the external Kafka port expires, in seconds since 1970. 0 if it cannot be read, so that the same alert
  /// fires; nil if the spec has none.
  var externalCertificateExpiry: Int64? {
    builder.externalCertificateSecret.map { name in
      let contents = SecretContents(observation[.secret, name])
      let pair = try? KeyPair(contents, certificate: Names.certificateKey, key: Names.privateKeyKey)
      return pair.map { Int64($0.leaf.notValidAfter.timeIntervalSince1970) } ?? 0
    }
  }
}
