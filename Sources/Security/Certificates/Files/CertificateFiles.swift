import Basics
package import X509

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// Certificates and keys in files. Errors name the file.
package enum CertificateFiles {
  /// All certificates of a file, the leaf of a chain first.
  package static func certificates(_ path: String) throws(AuthorityError) -> [Certificate] {
    let text = try text(path)
    do { return try PEM.certificates(in: text) } catch { throw .pem(path: path, error) }
  }

  package static func privateKey(_ path: String) throws(AuthorityError) -> Certificate.PrivateKey {
    let text = try text(path)
    do { return try PEM.privateKey(in: text) } catch { throw .pem(path: path, error) }
  }

  package static func trust(_ path: String) throws(AuthorityError) -> TrustBundle {
    let text = try text(path)
    do { return try TrustBundle(pem: text) } catch { throw .pem(path: path, error) }
  }

  static func text(_ path: String) throws(AuthorityError) -> String {
    let bytes: [UInt8]
    do { bytes = try SmallFile.read(path) } catch { throw .file(error) }
    do { return try PEM.text(bytes) } catch { throw .pem(path: path, error) }
  }
}

/// The files of a certificate and its key.
package struct KeyPairFiles: Sendable, Hashable {
  private static let suffix = ".pem"
  private static let keySuffix = "-key.pem"

  package let certificate: String
  package let key: String

  package init(certificate: String, key: String) {
    self.certificate = certificate
    self.key = key
  }

  /// The key's file is named after the certificate's: `n1.pem` and `n1-key.pem`; Kubernetes has `tls.crt` and `tls.key`.
  package init(certificate: String) {
    func replacing(_ suffix: String, by other: String) -> String? {
      certificate.hasSuffix(suffix) ? certificate.dropLast(suffix.count) + other : nil
    }
    let key = replacing(Self.suffix, by: Self.keySuffix) ?? replacing(".crt", by: ".key") ?? certificate + ".key"
    self.init(certificate: certificate, key: key)
  }

  /// Files in a directory with the name of the certificate's subject.
  init(name: String, in directory: String) throws(AuthorityError) {
    let isSafe = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_@".contains($0)) }
    // Not `ca.pem`, nor `x-key.pem` beside the key of x.
    guard isSafe, !name.isEmpty, name.first != ".", name.first != "-", name != "ca", !name.hasPrefix("ca-"),
      !name.hasSuffix("-key")
    else { throw .reservedName(name) }
    self.init(certificate: "\(directory)/\(name)\(Self.suffix)")
  }

  /// Whether a file of an authority's directory has a leaf certificate.
  static func isLeaf(_ name: String) -> Bool {
    name.hasSuffix(suffix) && !name.hasSuffix(keySuffix) && name != "ca.pem"
  }
}

/// The details of a certificate, for display.
package struct CertificateSummary: Sendable {
  /// Its subject and its issuer, such as `CN=n1`.
  package let subject: String
  package let issuer: String
  package let isAuthority: Bool
  /// Who a leaf says that somebody is, or why it does not.
  package let identity: Result<CertificateIdentity, IdentityError>
  /// Hexadecimal, as `openssl x509 -serial` prints it but for the case.
  package let serialNumber: String
  package let notBefore: Date
  package let notAfter: Date
  /// SHA-256 of all of it, in hexadecimal.
  package let fingerprint: String

  package init(_ certificate: Certificate) {
    subject = "\(certificate.subject)"
    issuer = "\(certificate.issuer)"
    isAuthority = TrustBundle.reasonNotToSign(certificate) == nil
    identity = Result { () throws(IdentityError) in try CertificateIdentity(certificate) }
    serialNumber = certificate.serialNumber.bytes.hexadecimal
    notBefore = certificate.notValidBefore
    notAfter = certificate.notValidAfter
    fingerprint = certificate.fingerprint
  }
}
