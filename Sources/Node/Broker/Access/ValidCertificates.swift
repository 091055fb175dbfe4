import Authorization
import Basics
import ConfigFiles
import FoundationEssentials
import Yams

/// Which certificates of the cluster's CA are accepted, by their subject and the time from which they are valid.
/// A time instead of serial numbers: renewed certificates need no entry, and the file does not grow with those that are replaced.
package struct ValidCertificates: Sendable, Hashable {
  enum Rule: Sendable, Hashable {
    case all
    case refused
    /// Those whose `notBefore` is this or later, in seconds since 1970.
    case from(Int64)
  }

  private struct Pattern: Sendable, Hashable {
    var text: String
    var rule: Rule
  }

  /// By subject.
  private var rules: [String: Rule] = [:]
  /// For the other subjects, in the order of the file.
  private var patterns: [Pattern] = []
  /// The entries that begin with one of `profilePrefixes`, without that. Names come before patterns.
  private var byProfile: [Identity.Profile: [Pattern]] = [:]

  package var count: Int { rules.count + patterns.count }

  /// Why the identity's certificate is not accepted; nil if it is.
  func refusal(of identity: Identity) -> String? {
    guard let start = identity.certifiedFrom, count > 0 else { return nil }
    let subject = identity.subject.text
    guard identity.profile == .client else {
      // A pattern that is meant for clients must neither split the cluster nor lock out the person who is to repair it.
      let rule = byProfile[identity.profile]?.first { Self.matches(subject, $0.text) }?.rule ?? rules[subject]
      return Self.refusal(by: rule ?? .all, of: subject, from: start)
    }
    let entry = rules.index(forKey: subject).map { rules[$0] }
    if let entry {
      let refusal = Self.refusal(by: entry.value, of: subject, from: start)
      // An entry in another Unicode normalization can refuse the subject, but not exempt it from the patterns.
      if refusal != nil || entry.key.utf8.elementsEqual(subject.utf8) { return refusal }
    }
    return Self.refusal(by: patterns.first { Self.matches(subject, $0.text) }?.rule ?? .all, of: subject, from: start)
  }

  /// Whether the name is among those that only exist while the file lists them, as the operator's ProgLogUsers do. Other patterns say
  /// nothing about passwords: `"*": none` only limits who may show a certificate.
  func isManaged(_ subject: String) -> Bool {
    !patterns.isEmpty && patterns.first { Self.matches(subject, $0.text) } == Pattern(text: "*/*", rule: .refused)
  }

  /// Whether it is a managed name that the file does not list.
  func isWithdrawn(_ subject: String) -> Bool { isManaged(subject) && rules[subject] == nil }

  private static func refusal(by rule: Rule, of subject: String, from start: Int64) -> String? {
    switch rule {
    case .all: return nil
    case .refused: return "the certificate of \(subject) is revoked: this server accepts none for that name"
    case .from(let earliest):
      guard start < earliest else { return nil }
      let time = Date(timeIntervalSince1970: Double(earliest)).formatted(.iso8601)
      return "the certificate of \(subject) is revoked: use one that is valid from \(time) or later"
    }
  }

  /// A `*` stands for any text.
  private static func matches(_ subject: String, _ pattern: String) -> Bool {
    var (text, rest) = (subject[...].utf8, pattern[...].utf8)
    // Where to go on if the last star has to stand for one more byte.
    var retry: (text: Substring.UTF8View, rest: Substring.UTF8View)?
    while let byte = text.first {
      if rest.first == UInt8(ascii: "*") {
        rest = rest.dropFirst()
        retry = (text.dropFirst(), rest)
      } else if rest.first == byte {
        (text, rest) = (text.dropFirst(), rest.dropFirst())
      } else if let next = retry {
        (text, rest) = next
        retry = (text.dropFirst(), rest)
      } else {
        return false
      }
    }
    return rest.allSatisfy { $0 == UInt8(ascii: "*") }
  }
}

// MARK: - The file

extension ValidCertificates {
  /// It has no setting: releases without it refuse to start with a setting that they do not know, and ignore a file.
  static let fileName = "valid-certificates.yaml"
  /// As much as a policy may have, in bytes.
  private static let maximumFileBytes = 1 << 20
  /// Each call of a subject without an entry goes through all of them.
  private static let maximumPatterns = 16
  /// They are part of a subject, and not sections of the file, which release 0.6.0 would refuse.
  private static let profilePrefixes: [(String, Identity.Profile)] = [("admin:", .admin), ("node:", .node)]
  private static let shape = #"write "subjects:", and below it lines such as "ann: 2026-11-21T15:04:05Z""#

  /// The file in the directory of the policy. It need not exist.
  static func file(besidePolicy policy: String) -> EditedFile<ValidCertificates> {
    let directory = policy.lastIndex(of: "/").map { String(policy[...$0]) } ?? ""
    return EditedFile(
      path: directory + fileName, maximumBytes: maximumFileBytes, otherwise: ValidCertificates(), isOptional: true
    ) { bytes throws(EditedFileError) in try ValidCertificates(bytes: bytes) }
  }

  init(bytes: [UInt8]) throws(EditedFileError) {
    self.init()
    let yaml: String
    do { yaml = try EditedText(decoding: bytes).text } catch { throw EditedFileError(description: "\(error)") }
    for (name, subjects) in try EditedYAML.mapping(of: yaml, shape: Self.shape) {
      guard name.scalar?.string == "subjects" else {
        throw EditedFileError(at: name, "there is no \"\(name.scalar?.string ?? "")\" here", Self.shape)
      }
      if subjects.isNothing { continue }
      guard case .mapping(let entries) = subjects else {
        throw EditedFileError(at: subjects, "this is not a mapping", Self.shape)
      }
      for (subject, value) in entries { try add(subject, value) }
    }
  }

  private mutating func add(_ name: Node, _ value: Node) throws(EditedFileError) {
    let subject = name.scalar?.string ?? ""
    guard !subject.isEmpty else { throw EditedFileError(at: name, "a subject has no name", Self.shape) }
    let rule = try Self.rule(value)
    for (prefix, profile) in Self.profilePrefixes where subject.hasPrefix(prefix) {
      let position = subject.contains("*") ? byProfile[profile]?.count ?? 0 : 0
      byProfile[profile, default: []].insert(
        Pattern(text: String(subject.dropFirst(prefix.count)), rule: rule), at: position)
    }
    guard subject.contains("*") else {
      rules[subject] = rule
      return
    }
    guard patterns.count < Self.maximumPatterns else {
      throw EditedFileError(at: name, "there are more than \(Self.maximumPatterns) patterns", "name the subjects")
    }
    patterns.append(Pattern(text: subject, rule: rule))
  }

  private static func rule(_ node: Node) throws(EditedFileError) -> Rule {
    let text = node.scalar?.string ?? ""
    if text == "all" { return .all }
    if text == "none" { return .refused }
    guard let time = try? Date(text, strategy: .iso8601) else {
      throw EditedFileError(
        at: node, "\"\(text)\" is not a time", "write all, none, or a time such as 2026-11-21T15:04:05Z")
    }
    return .from(Int64(time.timeIntervalSince1970))
  }
}
