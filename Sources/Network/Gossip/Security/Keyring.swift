import Crypto
import FoundationEssentials

/// The keys of a cluster: the first encrypts, all decrypt. A rotation is: install the new key everywhere, use it
/// everywhere, remove the old one everywhere.
package struct Keyring: Hashable, Sendable {
  package private(set) var keys: [GossipKey]

  /// - Parameter keys: the first is the one to encrypt with; what comes twice counts once.
  package init(_ keys: [GossipKey]) throws(KeyringError) {
    guard !keys.isEmpty else { throw KeyringError.empty }
    self.keys = []
    for key in keys { try install(key) }
  }

  package var primary: GossipKey { keys[0] }

  /// Installing a key that is there changes nothing, so that a rotation can be repeated.
  package mutating func install(_ key: GossipKey) throws(KeyringError) {
    guard !keys.contains(key) else { return }
    guard keys.count < WireLimits.keys else { throw KeyringError.full }
    keys.append(key)
  }

  package mutating func use(_ key: GossipKey) throws(KeyringError) {
    guard let index = keys.firstIndex(of: key) else { throw KeyringError.notInstalled }
    keys.remove(at: index)
    keys.insert(key, at: 0)
  }

  /// Removing a key that is not there changes nothing.
  package mutating func remove(_ key: GossipKey) throws(KeyringError) {
    guard key != primary else { throw KeyringError.isPrimary }
    keys.removeAll { $0 == key }
  }
}

/// A key of AES-128, AES-192 or AES-256. Never printed.
package struct GossipKey: Hashable, Sendable {
  package static let sizes = [16, 24, 32]

  package let bytes: [UInt8]

  package init(_ bytes: [UInt8]) throws(KeyringError) {
    guard Self.sizes.contains(bytes.count) else { throw KeyringError.size(bytes.count) }
    self.bytes = bytes
  }

  package init(base64 text: String) throws(KeyringError) {
    guard let data = Data(base64Encoded: text) else { throw KeyringError.notBase64 }
    try self.init([UInt8](data))
  }

  package var base64: String { Data(bytes).base64EncodedString() }

  /// Returns a random 32-byte key.
  package static func random() -> Self {
    var generator = SystemRandomNumberGenerator()
    do {
      return try Self((0..<32).map { _ in UInt8.random(in: .min ... .max, using: &generator) })
    } catch {
      preconditionFailure("a key of 32 bytes was refused: \(error)")
    }
  }

  var symmetricKey: SymmetricKey { SymmetricKey(data: bytes) }
}

/// Why a keyring cannot be, or cannot be changed so.
package enum KeyringError: Error, Hashable, CustomStringConvertible {
  case size(Int)
  case notBase64
  case empty
  case full
  case notInstalled
  case isPrimary

  package var description: String {
    switch self {
    case .size(let count): "a key must have 16, 24 or 32 bytes, but this one has \(count)"
    case .notBase64: "the key is not valid base64: `serf keygen` generates one"
    case .empty: "there is no key: a keyring needs at least one"
    case .full: "the keyring has \(WireLimits.keys) keys: remove one first"
    case .notInstalled: "requested key is not in the keyring"
    case .isPrimary: "removing the primary key is not allowed"
    }
  }
}

/// AES-GCM as memberlist uses it (its `security.go`): a version, a nonce of 12 bytes, the ciphertext, a tag of 16
/// bytes.
extension Keyring {
  /// The number of bytes that encryption adds to a packet.
  package static let packetOverhead = 1 + nonceBytes + tagBytes
  /// Before the encrypted bytes on a stream: a type, and how many they are in 32 bits. Authenticated with them.
  static let streamPrefixBytes = 5
  private static let nonceBytes = 12
  private static let tagBytes = 16
  private static let blockBytes = 16

  package func seal(packet: [UInt8]) -> [UInt8] { seal(packet, authenticating: []) }

  package func open(packet: [UInt8]) throws(WireError) -> [UInt8] {
    try open(packet[...], authenticating: [])
  }

  func seal(stream message: [UInt8]) -> [UInt8] {
    let prefix = Self.streamPrefix(count: message.count + Self.packetOverhead)
    return prefix + seal(message, authenticating: prefix)
  }

  /// - Parameter message: with its prefix, and nothing behind it.
  func open(stream message: [UInt8]) throws(WireError) -> [UInt8] {
    guard message.count >= Self.streamPrefixBytes else {
      throw WireError(.incomplete(missing: Self.streamPrefixBytes - message.count), at: message.count)
    }
    return try open(
      message[Self.streamPrefixBytes...], authenticating: Array(message.prefix(Self.streamPrefixBytes)))
  }

  private static func streamPrefix(count: Int) -> [UInt8] {
    guard let count = UInt32(exactly: count) else { preconditionFailure("\(count) bytes are too many for a message") }
    return withUnsafeBytes(of: count.bigEndian) { [MemberlistType.encrypted.rawValue] + $0 }
  }

  /// Version 1, which every member of memberlist's protocol 2 reads.
  private func seal(_ plaintext: [UInt8], authenticating prefix: [UInt8]) -> [UInt8] {
    do {
      let box = try AES.GCM.seal(plaintext, using: primary.symmetricKey, authenticating: prefix)
      var sealed: [UInt8] = [1]
      sealed.reserveCapacity(plaintext.count + Self.packetOverhead)
      box.nonce.withUnsafeBytes { sealed += $0 }
      sealed += box.ciphertext
      sealed += box.tag
      return sealed
    } catch {
      preconditionFailure("AES-GCM failed with a key of \(primary.bytes.count) bytes: \(error)")
    }
  }

  private func open(_ sealed: ArraySlice<UInt8>, authenticating prefix: [UInt8]) throws(WireError) -> [UInt8] {
    guard let version = sealed.first else { throw WireError(.incomplete(missing: 1), at: sealed.startIndex) }
    guard version <= 1 else { throw WireError(.unknownEncryption(version: version), at: sealed.startIndex) }
    guard sealed.count >= Self.packetOverhead, let box = try? AES.GCM.SealedBox(combined: sealed.dropFirst()) else {
      throw WireError(.undecryptable, at: sealed.startIndex)
    }
    for key in keys {
      guard let opened = try? AES.GCM.open(box, using: key.symmetricKey, authenticating: prefix) else { continue }
      let plaintext = [UInt8](opened)
      return version == 0 ? try Self.unpadded(plaintext) : plaintext
    }
    throw WireError(.undecryptable, at: sealed.startIndex)
  }

  /// Version 0 pads to blocks (PKCS #7). The version is not authenticated: whoever changes it takes bytes off the end
  /// of a message, which then cannot be read.
  private static func unpadded(_ plaintext: [UInt8]) throws(WireError) -> [UInt8] {
    guard let padding = plaintext.last, (1...blockBytes).contains(Int(padding)), plaintext.count >= Int(padding) else {
      throw WireError(.undecryptable, at: 0)
    }
    return Array(plaintext.dropLast(Int(padding)))
  }
}
