import Crypto
import FoundationEssentials
import NIOSSL
import SwiftASN1
import X509

/// Truststores that older versions of keytool and OpenSSL have encrypted with RC2 or 3DES.
///
/// Only BoringSSL has those ciphers, and NIOSSL opens only files with a key. So the encrypted parts are put into a new file beside a
/// key that is thrown away.
extension KeyStore {
  private static let x509Certificate: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 9, 22, 1]
  private static let sha1: ASN1ObjectIdentifier = [1, 3, 14, 3, 2, 26]
  private static let firstField = ASN1Identifier(tagWithNumber: 0, tagClass: .contextSpecific)

  /// - Parameter parts: ContentInfos of the type EncryptedData.
  static func certificates(inOld parts: [ASN1Node], password: String) throws -> [NIOSSLCertificate] {
    let (key, name) = (P256.Signing.PrivateKey(), try DistinguishedName { CommonName("placeholder") })
    let placeholder = try Certificate(
      version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey), notValidBefore: .now, notValidAfter: .now,
      issuer: name, subject: name, signatureAlgorithm: .ecdsaWithSHA256, extensions: .init(),
      issuerPrivateKey: .init(key))
    let der = try encoded(placeholder)
    let bags = try sequence([
      typed(ID.keyBag, Array(key.derRepresentation)), typed(ID.certificateBag, typed(x509Certificate, octets(der))),
    ])
    let contents = try sequence([typed(ID.data, octets(bags))] + parts.map { Array($0.encodedBytes) })
    let digest = try sequence([sequence([encoded(sha1), encoded(ASN1Null())]), octets(mac(of: contents, password))])
    let file = try sequence([encoded(3), typed(ID.data, octets(contents)), sequence([digest, octets([])])])
    guard let bundle = try? NIOSSLPKCS12Bundle(buffer: file, passphrase: Array(password.utf8)) else {
      throw Problem.password
    }
    return try bundle.certificateChain.filter { try $0.toDERBytes() != der }
  }

  /// RFC 7292, appendix B, with SHA-1, no salt and one iteration.
  private static func mac(of contents: [UInt8], _ password: String) -> [UInt8] {
    let (blockBytes, purpose, text) = (64, UInt8(3), javaBytes(password) + [0, 0])
    let filled = (0..<(text.count + blockBytes - 1) / blockBytes * blockBytes).map { text[$0 % text.count] }
    let key = Insecure.SHA1.hash(data: Array(repeating: purpose, count: blockBytes) + filled)
    return Array(HMAC<Insecure.SHA1>.authenticationCode(for: contents, using: SymmetricKey(data: key)))
  }

  // MARK: DER

  private static func encoded(_ value: some DERSerializable) throws -> [UInt8] {
    var serializer = DER.Serializer()
    try serializer.serialize(value)
    return serializer.serializedBytes
  }

  private static func octets(_ bytes: [UInt8]) throws -> [UInt8] {
    try encoded(ASN1OctetString(contentBytes: bytes[...]))
  }

  private static func sequence(_ members: [[UInt8]], as identifier: ASN1Identifier = .sequence) -> [UInt8] {
    var serializer = DER.Serializer()
    serializer.appendConstructedNode(identifier: identifier) { $0.serializeRawBytes(members.joined()) }
    return serializer.serializedBytes
  }

  /// The shape of both a ContentInfo and a SafeBag.
  private static func typed(_ type: ASN1ObjectIdentifier, _ value: [UInt8]) throws -> [UInt8] {
    sequence([try encoded(type), sequence([value], as: firstField)])
  }
}
