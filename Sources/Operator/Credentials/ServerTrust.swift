import Certificates
import FoundationEssentials
import KubernetesClient
import ProgLogAPI
import ProgLogClient
import X509

/// The authorities in the servers' Secret, and which servers have loaded them.
struct ServerTrust {
  let secret: CertificateSecret
  private let answers: [String: MemberAnswer]
  private let time: Int64

  init(_ builder: ObjectBuilder, _ observation: Observation) {
    secret = CertificateSecret(observation[.secret, Names.serverSecret(builder.name)], time: observation.time)
    answers = observation.answers
    time = observation.time
  }

  func anchor(of pair: KeyPair) -> Certificate? { pair.anchor(among: secret.trusted, at: time) }

  /// The key pair under these keys, if the servers would accept it.
  func validPair(in contents: SecretContents, certificate: String, key: String) -> KeyPair? {
    guard let pair = try? KeyPair(contents, certificate: certificate, key: key), (try? pair.checkDates(time)) != nil
    else { return nil }
    return anchor(of: pair) == nil ? nil : pair
  }

  /// The operator's own key pair, as it was last copied.
  var adminPair: KeyPair? { validPair(in: secret.contents, certificate: Names.adminCertificate, key: Names.adminKey) }

  /// The running pods that do not report that they trust an authority.
  func pods(lacking anchor: Certificate) -> [String] {
    let fingerprint = anchor.fingerprint
    return answers.keys.sorted().filter { pod in
      guard let report = answers[pod]?.report?.tls else { return true }
      return !report.peer.authorities.contains(fingerprint) || !report.server.authorities.contains(fingerprint)
    }
  }

  /// The key pair that a client is to present: the issued one, as soon as the servers accept it.
  func choose(_ issued: KeyPair?, over current: KeyPair?) -> KeyPair? {
    guard let issued, issued.certificateText != current?.certificateText, let anchor = anchor(of: issued) else {
      return current
    }
    let lagging = pods(lacking: anchor)
    // A client without a certificate has nothing to lose at a server that does not answer.
    guard let current else { return lagging.contains { answers[$0]?.report?.tls != nil } ? nil : issued }
    return lagging.isEmpty || self.anchor(of: current) == anchor ? issued : current
  }
}
