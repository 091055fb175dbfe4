import Basics
import SwiftASN1
package import X509

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

/// Certificates and keys as text (RFC 7468).
package enum PEM {
  /// Bytes of a text. A bundle of a hundred authorities is some 100 KiB.
  package static let maximumBytes = 1 << 20
  /// Certificates in a text.
  static let maximumCertificates = 256

  private static let certificateLabel = "CERTIFICATE"
  private static let keyLabel = "PRIVATE KEY"

  /// All certificates of a text, at least one. Text between them is ignored, as `openssl` writes some.
  ///
  /// - Parameter ignoresOthers: whether the text may have a key too, as a client's own file may.
  package static func certificates(
    in text: String, ignoresOthers: Bool = false
  ) throws(PEMError) -> [Certificate] {
    var blocks = try blocks(in: text, expecting: certificateLabel)
    if ignoresOthers { blocks.removeAll { $0.label != certificateLabel } }
    guard !blocks.isEmpty else { throw .nothing(expected: certificateLabel) }
    guard blocks.count <= maximumCertificates else {
      throw .tooMany(count: blocks.count, limit: maximumCertificates)
    }
    var certificates: [Certificate] = []
    for (index, block) in blocks.enumerated() {
      // A key in a file that is handed out to everybody is a mistake to be told, not to be overlooked.
      guard block.label == certificateLabel else { throw .unexpected(found: block.label, expected: certificateLabel) }
      do { certificates.append(try Certificate(derEncoded: block.bytes)) } catch {
        throw .certificate(ordinal: index + 1, "\(error)")
      }
    }
    return certificates
  }

  /// The only key of a text.
  ///
  /// - Parameter ignoresOthers: whether the text may have certificates too, as a client's own file may.
  package static func privateKey(
    in text: String, ignoresOthers: Bool = false
  ) throws(PEMError) -> Certificate.PrivateKey {
    // `openssl ecparam -genkey` writes the curve's parameters before the key.
    var blocks = try blocks(in: text, expecting: keyLabel).filter { $0.label != "EC PARAMETERS" }
    if ignoresOthers { blocks.removeAll { !$0.label.hasSuffix(keyLabel) } }
    for block in blocks where !block.label.hasSuffix(keyLabel) {
      throw .unexpected(found: block.label, expected: keyLabel)
    }
    guard let block = blocks.first else { throw .nothing(expected: keyLabel) }
    guard blocks.count == 1 else { throw .severalKeys(blocks.count) }
    guard !block.isEncrypted, block.label != "ENCRYPTED \(keyLabel)" else { throw .encryptedKey }
    let document = PEMDocument(type: block.label, derBytes: block.bytes)
    do { return try Certificate.PrivateKey(pemDocument: document) } catch { throw .key("\(error)") }
  }

  /// Bytes of a file as text.
  package static func text(_ bytes: [UInt8]) throws(PEMError) -> String {
    guard bytes.count <= maximumBytes else { throw .tooLong(bytes: bytes.count, limit: maximumBytes) }
    // A long SEQUENCE, which no text begins with.
    if bytes.starts(with: [0x30, 0x82]) { throw .binary }
    do { return try EditedText(decoding: bytes).text } catch {
      // The text around the blocks may be in any encoding; the blocks are ASCII.
      if case .notUTF8 = error { return String(decoding: bytes, as: UTF8.self) }
      throw .malformed("\(error)")
    }
  }

  private static func blocks(in text: String, expecting label: String) throws(PEMError) -> [PEMBlock] {
    guard text.utf8.count <= maximumBytes else { throw .tooLong(bytes: text.utf8.count, limit: maximumBytes) }
    let blocks = try PEMBlock.all(in: text)
    guard !blocks.isEmpty else { throw .nothing(expected: label) }
    return blocks
  }
}

extension PEM {
  package static func text(of certificates: [Certificate]) throws(IssuingError) -> String {
    do {
      return try certificates.map { try $0.serializeAsPEM().pemString + "\n" }.joined()
    } catch { throw .failed("\(error)") }
  }

  package static func text(of key: Certificate.PrivateKey) throws(IssuingError) -> String {
    do { return try key.serializeAsPEM().pemString + "\n" } catch { throw .failed("\(error)") }
  }
}

/// The contents between `-----BEGIN LABEL-----` and `-----END LABEL-----`.
///
/// It is read as `openssl` reads it: lines may have any length, and blanks at their ends or a carriage return; what
/// stands before, between and behind the blocks is ignored. swift-asn1's own parser wants lines of 64 characters, and
/// ends without a word at a first line that it does not take, so that a bundle would lose its last authorities.
struct PEMBlock: Hashable {
  private static let begin = "-----BEGIN "
  private static let end = "-----END "
  private static let dashes = "-----"

  let label: String
  let bytes: [UInt8]
  /// By the headers that were used before PKCS #8 (RFC 1421 §4.6.1.1).
  let isEncrypted: Bool

  static func all(in text: String) throws(PEMError) -> [PEMBlock] {
    var blocks: [PEMBlock] = []
    var open: Open?
    for (index, bytes) in text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated()
    {
      let line = Substring(
        bytes.prefix(upTo: bytes.lastIndex { $0 > 0x20 }.map(bytes.index(after:)) ?? bytes.startIndex))
      if var block = open {
        if let closed = try block.take(line, number: index + 1) {
          blocks.append(closed)
          open = nil
        } else {
          open = block
        }
      } else if line.hasPrefix(begin) {
        let label = line.dropFirst(begin.count)
        guard label.hasSuffix(dashes) else {
          throw .malformed("line \(index + 1) must end with '\(dashes)'")
        }
        open = Open(label: String(label.dropLast(dashes.count)), line: index + 1)
      }
    }
    if let open { throw .malformed("the \(open.label) that begins on line \(open.line) has no end") }
    return blocks
  }

  /// A block whose end has not come yet.
  private struct Open {
    let label: String
    /// Where it begins, counted from 1.
    let line: Int
    private var isInHeaders = false
    private var isEncrypted = false
    private var base64 = ""

    init(label: String, line: Int) {
      self.label = label
      self.line = line
    }

    /// - Returns: the block, if this line ends it.
    mutating func take(_ text: Substring, number: Int) throws(PEMError) -> PEMBlock? {
      let last = "\(PEMBlock.end)\(label)\(PEMBlock.dashes)"
      if text == last {
        guard let data = Data(base64Encoded: base64), !data.isEmpty else {
          throw .malformed("the \(label) that begins on line \(line) is not base64")
        }
        return PEMBlock(label: label, bytes: Array(data), isEncrypted: isEncrypted)
      }
      guard !text.hasPrefix(PEMBlock.dashes) else {
        let reason = text.hasPrefix(last) ? "nothing may follow '\(last)'" : "this must be '\(last)'"
        throw .malformed("line \(number): \(reason)")
      }
      if text.contains(":") {
        isInHeaders = true
        if text.hasPrefix("Proc-Type:"), text.hasSuffix("ENCRYPTED") { isEncrypted = true }
      } else if isInHeaders {
        // A line that goes on with the header before it, or the blank one behind them all.
        isInHeaders = !text.isEmpty
      } else {
        base64 += text.filter { $0 != " " && $0 != "\t" }
      }
      return nil
    }
  }
}

/// An error in a text that should hold certificates or a key.
package enum PEMError: Error, Hashable {
  case tooLong(bytes: Int, limit: Int)
  case nothing(expected: String)
  /// DER, or PKCS #12.
  case binary
  /// Neither text nor PEM, or PEM that ends too early.
  case malformed(String)
  /// There is something else in it.
  case unexpected(found: String, expected: String)
  case tooMany(count: Int, limit: Int)
  /// The block, counted from 1, and why it is none.
  case certificate(ordinal: Int, String)
  case key(String)
  case encryptedKey
  case severalKeys(Int)
  /// The certificate, counted from 1, and why it cannot be trusted to sign.
  case notAnAuthority(ordinal: Int, subject: String, String)
}

extension PEMError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .tooLong(let bytes, let limit): "it has \(bytes) bytes, and the limit is \(limit)"
    case .nothing(let expected): "no '-----BEGIN \(expected)-----' in it: it must be PEM"
    case .binary:
      """
      it is binary, but must be PEM: 'openssl x509 -inform der -in FILE' converts a certificate, 'openssl pkey -inform \
      der -in FILE' a key
      """
    case .malformed(let reason): "it is not valid PEM: \(reason)"
    case .unexpected(let found, let expected): "it contains a \(found), but may only contain a \(expected)"
    case .tooMany(let count, let limit): "it contains \(count) certificates, and the limit is \(limit)"
    case .certificate(let ordinal, let reason): "certificate \(ordinal) in it cannot be read: \(reason)"
    case .key(let reason): "the key cannot be read: \(reason)"
    case .encryptedKey: "the key is encrypted: store it without a passphrase, readable by its owner only"
    case .severalKeys(let count): "it contains \(count) keys, but must contain one"
    case .notAnAuthority(let ordinal, let subject, let reason):
      "certificate \(ordinal) in it (\(subject)) is not an authority: \(reason)"
    }
  }
}
