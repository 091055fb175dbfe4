import Crypto
import CryptoExtras
import FoundationEssentials
import NIOSSL
import SwiftASN1

/// RFC 7292. keytool since Java 11.0.12 and OpenSSL 3 encrypt it with PBES2.
///
/// NIOSSL's reader stops the process on a file without a key, which every truststore is. The file's MAC is not checked: a wrong password
/// shows in what does not decrypt.
extension KeyStore {
  enum ID {
    static let data: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 7, 1]
    static let keyBag: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 12, 10, 1, 1]
    static let shroudedKeyBag: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 12, 10, 1, 2]
    static let certificateBag: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 12, 10, 1, 3]
    static let localKeyID: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 9, 21]
    static let pbes2: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 5, 13]
    static let pbkdf2: ASN1ObjectIdentifier = [1, 2, 840, 113_549, 1, 5, 12]
    static let hashes: [ASN1ObjectIdentifier: KDF.Insecure.PBKDF2.HashFunction] = [
      [1, 2, 840, 113_549, 2, 7]: .insecureSHA1, [1, 2, 840, 113_549, 2, 9]: .sha256,
      [1, 2, 840, 113_549, 2, 10]: .sha384, [1, 2, 840, 113_549, 2, 11]: .sha512,
    ]
    /// The key sizes of AES in CBC mode.
    static let keyBytes: [ASN1ObjectIdentifier: Int] = [
      [2, 16, 840, 1, 101, 3, 4, 1, 2]: 16, [2, 16, 840, 1, 101, 3, 4, 1, 22]: 24,
      [2, 16, 840, 1, 101, 3, 4, 1, 42]: 32,
    ]
  }

  /// The JDK's bound, so that a damaged file cannot keep a core busy for hours.
  private static let maximumIterations = 5_000_000

  mutating func readPKCS12(_ bytes: [UInt8], password: String, keyPassword: String, wantsKey: Bool) throws {
    var (bags, oldParts) = ([ASN1Node](), [ASN1Node]())
    for part in try BER.parse(BER.parse(bytes).child(1, 1, 0).octets()).children {
      if try part.child(0).objectID() == ID.data {
        bags += try BER.parse(part.child(1, 0).octets()).children
      } else if try part.child(1, 0, 1, 1, 0).objectID() == ID.pbes2 {
        bags += try Self.decrypt(part.child(1, 0, 1, 2), by: part.child(1, 0, 1, 1), password: password).children
      } else {
        oldParts.append(part)
      }
    }
    if !oldParts.isEmpty, !wantsKey {
      certificates = try Self.certificates(inOld: oldParts, password: password)
    } else if !oldParts.isEmpty {
      // A key has this ID only if its certificate is there too, so NIOSSL finds both.
      guard try bags.contains(where: { try $0.child(0).objectID() == ID.shroudedKeyBag && Self.isPaired($0) })
      else { throw Problem.oldPKCS12 }
      guard let bundle = try? NIOSSLPKCS12Bundle(buffer: bytes, passphrase: Array(password.utf8)) else {
        throw Problem.password
      }
      return (certificates, key) = (bundle.certificateChain, bundle.privateKey)
    }
    for bag in bags {
      let (kind, value) = (try bag.child(0).objectID(), try bag.child(1, 0))
      if kind == ID.certificateBag {
        let der = try value.child(1, 0).octets()
        guard !der.isEmpty else { throw Problem.malformed }
        certificates.insert(
          try NIOSSLCertificate(bytes: der, format: .der), at: Self.isPaired(bag) ? 0 : certificates.count)
      } else if wantsKey, kind == ID.keyBag || kind == ID.shroudedKeyBag {
        let label = kind == ID.keyBag ? "PRIVATE KEY" : "ENCRYPTED PRIVATE KEY"
        try setKey(label, der: value.encodedBytes, password: keyPassword)
      }
    }
  }

  private static func isPaired(_ bag: ASN1Node) -> Bool {
    (try? bag.child(2).children.contains { try $0.child(0).objectID() == ID.localKeyID }) ?? false
  }

  /// The PrivateKeyInfo in an EncryptedPrivateKeyInfo (RFC 5208).
  static func decryptKey(_ der: [UInt8], password: String) throws -> ArraySlice<UInt8> {
    let info = try BER.parse(der)
    guard try info.child(0, 0).objectID() == ID.pbes2, try info.child(0, 1, 0, 0).objectID() == ID.pbkdf2 else {
      throw Problem.keyEncryption
    }
    do { return try decrypt(info.child(1), by: info.child(0), password: password).encodedBytes } catch Problem.password
    {
      throw Problem.keyPassword
    } catch Problem.oldPKCS12 { throw Problem.keyEncryption }
  }

  /// - Parameter algorithm: PBES2 (RFC 8018), with its parameters.
  private static func decrypt(_ content: ASN1Node, by algorithm: ASN1Node, password: String) throws -> ASN1Node {
    let (derivation, cipher) = (try algorithm.child(1, 0, 1), try algorithm.child(1, 1))
    let iterations = try Int(berEncoded: derivation.child(1))
    let hashID = try derivation.children.dropFirst(2).first { $0.identifier == .sequence }?.child(0).objectID()
    guard let hash = hashID.map({ ID.hashes[$0] }) ?? .some(.insecureSHA1),
      let keyBytes = ID.keyBytes[try cipher.child(0).objectID()], 1...maximumIterations ~= iterations
    else { throw Problem.oldPKCS12 }
    let key = try KDF.Insecure.PBKDF2.deriveKey(
      from: Array(password.utf8), salt: derivation.child(0).octets(), using: hash, outputByteCount: keyBytes,
      unsafeUncheckedRounds: iterations)
    let (sealed, vector) = (content.octets(), try AES._CBC.IV(ivBytes: cipher.child(1).octets()))
    guard !sealed.isEmpty else { throw Problem.malformed }
    do { return try BER.parse(Array(AES._CBC.decrypt(sealed, using: key, iv: vector))) } catch {
      throw Problem.password
    }
  }
}

extension ASN1Node {
  fileprivate var children: [ASN1Node] { if case .constructed(let nodes) = content { Array(nodes) } else { [] } }

  /// A descendant, by its index at each level.
  func child(_ path: Int...) throws -> ASN1Node {
    try path.reduce(self) { node, index in
      guard let child = node.children.dropFirst(index).first else { throw KeyStore.Problem.malformed }
      return child
    }
  }

  /// BER may have cut them into pieces.
  func octets() -> [UInt8] {
    if case .primitive(let bytes) = content { Array(bytes) } else { children.flatMap { $0.octets() } }
  }

  fileprivate func objectID() throws -> ASN1ObjectIdentifier { try ASN1ObjectIdentifier(berEncoded: self) }
}
