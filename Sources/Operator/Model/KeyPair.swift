import Certificates
import FoundationEssentials
import KubernetesClient
import X509

/// A certificate, what leads from it to an authority, and its key, as a Secret has them.
struct KeyPair: Sendable {
  /// The leaf first.
  let chain: [Certificate]
  /// PEM, as it was found.
  let certificateText: String
  let keyText: String

  var leaf: Certificate { chain[0] }

  /// - Throws: when one is missing or unreadable, or they do not belong together.
  init(_ contents: SecretContents, certificate: String, key: String) throws(LeafProblem) {
    guard contents.has(certificate) || contents.has(key) else { throw .missing }
    guard let certificateText = contents[certificate] else { throw .invalid("\(certificate) is missing or not text") }
    guard let keyText = contents[key] else { throw .invalid("\(key) is missing or not text") }
    do { chain = try PEM.certificates(in: certificateText) } catch { throw .invalid("\(certificate): \(error)") }
    let privateKey: Certificate.PrivateKey
    do { privateKey = try PEM.privateKey(in: keyText) } catch { throw .invalid("\(key): \(error)") }
    guard privateKey.publicKey == chain[0].publicKey else {
      throw .invalid("\(key) is not the key of the certificate in \(certificate)")
    }
    self.certificateText = certificateText
    self.keyText = keyText
  }

  /// - Throws: when it says nobody's name.
  func identity() throws(LeafProblem) -> CertificateIdentity {
    do { return try CertificateIdentity(leaf) } catch { throw .invalid("\(error)") }
  }

  /// - Throws: outside of its dates.
  func checkDates(_ time: Int64) throws(LeafProblem) {
    let now = Date(seconds: time)
    guard now <= leaf.notValidAfter else {
      throw LeafProblem(reason: .certificateExpiring, text: "it expired at \(DateText.text(leaf.notValidAfter))")
    }
    guard now >= leaf.notValidBefore else {
      throw .invalid("it is not valid before \(DateText.text(leaf.notValidBefore))")
    }
  }

  /// The authority that vouches for it, unless that or an intermediate one has expired.
  func anchor(among authorities: [Certificate], at time: Int64) -> Certificate? {
    func isValid(_ certificate: Certificate) -> Bool { Date(seconds: time) <= certificate.notValidAfter }
    return anchor(among: authorities.filter(isValid), through: chain.dropFirst().filter(isValid))
  }

  /// The authority that vouches for it.
  func anchor(among authorities: [Certificate]) -> Certificate? {
    anchor(among: authorities, through: Array(chain.dropFirst()))
  }

  private func anchor(among authorities: [Certificate], through intermediates: [Certificate]) -> Certificate? {
    // A few certificates, in any order; each is an issuer once, so that a circle ends.
    var subject = leaf
    var others = intermediates.prefix(CertificateVerifier.maximumChain)
    while true {
      if let anchor = authorities.first(where: { $0.hasSigned(subject) }) { return anchor }
      guard let index = others.firstIndex(where: { $0.hasSigned(subject) }) else { return nil }
      subject = others.remove(at: index)
    }
  }
}

extension Date {
  init(seconds: Int64) { self.init(timeIntervalSince1970: TimeInterval(seconds)) }

  /// The first whole second after it.
  var nextSecond: Int64 { Int64(timeIntervalSince1970.rounded(.down)) + 1 }
}

/// Why a certificate has to be made anew, or cannot be used.
struct LeafProblem: Error, Hashable {
  var reason: Step.Reason
  /// A clause with the certificate as its subject.
  var text: String
  /// It is of no use to anybody as it is, so that another one can only be better, whoever has signed it.
  var isFatal = true

  static let missing = LeafProblem(reason: .certificateMissing, text: "it does not exist")

  static func invalid(_ text: String) -> LeafProblem { LeafProblem(reason: .certificateInvalid, text: text) }
}
