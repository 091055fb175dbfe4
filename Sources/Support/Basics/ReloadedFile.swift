/// A file that a node reloads while it runs. On Kubernetes, a node reports which version of each it uses, and the operator compares
/// that with what it has written.
///
/// A version is the ``ContentHash`` of the file, or its revision if it has passwords. It is empty until the file could be used.
package enum ReloadedFile: String, CaseIterable, Sendable {
  case addresses
  case kafkaAddresses = "kafka-addresses"
  case racks
  case limits
  /// It is replaced before the rules, so that a revoked certificate never has those of a new user of the same name.
  case validCertificates = "valid-certificates"
  /// The model and the policy.
  case rules
  case passwords

  private static let revisionPrefix = "# revision: "

  /// Its key among the settings of a node's status.
  package var statusKey: String { "file/\(rawValue)" }

  /// The first line of a file with passwords. A hash of such a file would let anybody who sees it guess them offline.
  package static func line(revision: Int64) -> String { "\(revisionPrefix)\(revision)\n" }

  /// - Returns: nil if the file does not begin with such a line.
  package static func revision(of file: some Collection<UInt8>) -> Int64? {
    guard file.starts(with: revisionPrefix.utf8) else { return nil }
    let digits = file.dropFirst(revisionPrefix.utf8.count).prefix { $0 != UInt8(ascii: "\n") }
    return Int64(String(decoding: digits, as: UTF8.self))
  }

  package static func version(ofPasswords file: some Collection<UInt8>) -> String {
    revision(of: file).map { "\($0)" } ?? ""
  }
}
