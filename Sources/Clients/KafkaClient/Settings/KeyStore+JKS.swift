import Crypto
import NIOCore
import NIOSSL
import SwiftASN1

/// The format of the JDK's `sun.security.provider.JavaKeyStore`, version 2.
extension KeyStore {
  private static let digestBytes = Insecure.SHA1.byteCount
  private static let keyEntry: UInt32 = 1
  private static let certificateEntry: UInt32 = 2

  /// As in Java, the store's digest is checked only if there is a password.
  mutating func readJKS(_ bytes: [UInt8], password: String?, keyPassword: String, wantsKey: Bool) throws {
    let body = bytes.dropLast(Self.digestBytes)
    if let password {
      let digest = Insecure.SHA1.hash(data: Self.javaBytes(password) + Array("Mighty Aphrodite".utf8) + body)
      guard digest.elementsEqual(bytes.suffix(Self.digestBytes)) else { throw Problem.password }
    }
    var buffer = ByteBuffer(bytes: body)
    func number<Value: FixedWidthInteger>(_: Value.Type) throws -> Value {
      guard let value = buffer.readInteger(as: Value.self) else { throw Problem.malformed }
      return value
    }
    func field(_ length: (some FixedWidthInteger).Type) throws -> [UInt8] {
      guard let bytes = buffer.readBytes(length: Int(try number(length))) else { throw Problem.malformed }
      return bytes
    }
    func certificate() throws -> NIOSSLCertificate {
      let (_, der) = (try field(UInt16.self), try field(UInt32.self))
      guard !der.isEmpty else { throw Problem.malformed }
      return try NIOSSLCertificate(bytes: der, format: .der)
    }
    guard try number(UInt64.self) == 0xFEED_FEED_0000_0002 else { throw Problem.malformed }
    for _ in 0..<(try number(UInt32.self)) {
      // Kind, alias and date.
      let (kind, _, _) = (try number(UInt32.self), try field(UInt16.self), try number(UInt64.self))
      if kind == Self.certificateEntry {
        let trusted = try certificate()
        if !wantsKey { certificates.append(trusted) }
      } else {
        guard kind == Self.keyEntry else { throw Problem.malformed }
        let protected = try field(UInt32.self)
        if wantsKey { try setKey(pem: Self.pem("PRIVATE KEY", Self.reveal(protected, keyPassword)), password: "") }
        for _ in 0..<(try number(UInt32.self)) { certificates.append(try certificate()) }
      }
    }
  }

  /// A salt, the key XORed with a chain of digests, and a digest of the key.
  private static func reveal(_ protected: [UInt8], _ password: String) throws -> [UInt8] {
    let (sealed, password) = (try DER.parse(protected).child(1).octets(), javaBytes(password))
    var (pad, key) = (Array(sealed.prefix(digestBytes)), Array(sealed.dropFirst(digestBytes).dropLast(digestBytes)))
    for index in key.indices {
      if index.isMultiple(of: digestBytes) { pad = Array(Insecure.SHA1.hash(data: password + pad)) }
      key[index] ^= pad[index % digestBytes]
    }
    guard Insecure.SHA1.hash(data: password + key).elementsEqual(sealed.suffix(digestBytes)) else {
      throw Problem.keyPassword
    }
    return key
  }

  static func javaBytes(_ password: String) -> [UInt8] {
    password.utf16.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }
  }
}
