import Authorization
import FoundationEssentials
import TestSupport
import Testing

@testable import Broker
@testable import ConfigFiles

@Suite("valid-certificates.yaml")
struct ValidCertificatesTests {
  private static let yaml = """
    subjects:
      "shop/till": 1970-01-01T00:01:40Z # a comment
      shop/page: all
      mallory: none
      "ops/*-eu": all
      "*/*": none
    """

  @Test(
    "a subject's own entry decides, then the first pattern; others are accepted",
    arguments: [
      ("shop/till", 100, true), ("shop/till", 99, false), ("shop/page", 0, true), ("mallory", 100, false),
      ("shop/gone", 100, false), ("ops/a-e-eu", 0, true), ("ops/a-eur", 0, false), ("/", 0, false), ("ann", 0, true),
      ("shop/gone", nil, true),
    ] as [(String, Int64?, Bool)])
  func decisions(subject: String, start: Int64?, isAccepted: Bool) throws {
    let valid = try ValidCertificates(bytes: Array(Self.yaml.utf8))
    var identity = try #require(Identity(subject: Subject(subject), profile: .client))
    identity.certifiedFrom = start
    #expect((valid.refusal(of: identity) == nil) == isAccepted)
  }

  @Test(
    "an administrator or a node is revoked by its name or with its profile, and by no other pattern",
    arguments: [
      ("ann: none", [.client, .admin, .node]), ("ann: 1970-01-01T00:01:41Z", [.client, .admin, .node]),
      ("ann: 1970-01-01T00:01:40Z", []), ("'*': none", [.client]), ("'a*': none", [.client]),
      ("'admin:ann': none", [.admin]), ("'node:a*': none", [.node]), ("'admin:*': none, 'admin:ann': all", []),
      ("ann: none, 'admin:*': all, 'node:*': all", [.client]),
    ] as [(String, [Identity.Profile])])
  func profiles(entries: String, refused: [Identity.Profile]) throws {
    let valid = try ValidCertificates(bytes: Array("subjects: {\(entries)}".utf8))
    for profile in [Identity.Profile.client, .node, .admin] {
      var identity = try #require(Identity(subject: Subject("ann"), profile: profile))
      identity.certifiedFrom = 100
      #expect((valid.refusal(of: identity) != nil) == refused.contains(profile), "\(profile)")
    }
  }

  @Test("only the operator's pattern says anything about passwords")
  func managedNames() throws {
    let valid = try ValidCertificates(bytes: Array((Self.yaml + "\n  \"*\": none").utf8))
    let names = ["shop/till", "shop/gone", "ops/a-eu", "mallory", "ann"]
    #expect(
      names.filter(valid.isManaged) == ["shop/till", "shop/gone"] && names.filter(valid.isWithdrawn) == ["shop/gone"])
  }

  @Test(
    "an entry in another normalization refuses a subject, but does not exempt it",
    arguments: [("all", "none", [true, false]), ("none", "all", [false, false]), ("all", "all", [true, true])])
  func normalization(entry: String, pattern: String, areAccepted: [Bool]) throws {
    let valid = try ValidCertificates(bytes: Array("subjects: {zo\u{EB}: \(entry), \"*\": \(pattern)}".utf8))
    for (subject, isAccepted) in zip(["zo\u{EB}", "zoe\u{308}"], areAccepted) {
      var identity = try #require(Identity(subject: Subject(subject), profile: .client))
      identity.certifiedFrom = 0
      #expect((valid.refusal(of: identity) == nil) == isAccepted)
    }
  }

  @Test("the file need not exist; a broken one changes nothing, and removing it lifts its restrictions")
  func reloading() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("valid-certificates.yaml")
    let file = ValidCertificates.file(besidePolicy: directory.file("policy.csv"))
    #expect(file.reload() == .unchanged)
    for text in [Self.yaml, "subjects: ["] {
      try text.write(toFile: path, atomically: true, encoding: .utf8)
      #expect(file.reload() != .unchanged && file.contents.count == 5)
    }
    try FileManager.default.removeItem(atPath: path)
    #expect(file.reload() == .replaced(ValidCertificates()))
    withExtendedLifetime(directory) {}
  }

  @Test(
    "what is wrong in the file is said with its line",
    arguments: [
      ("", "it is empty"), ("users: {}", "line 1: there is no \"users\""),
      ("subjects: [a]", "line 1: this is not a mapping"),
      ("subjects:\n  ann: never", "line 2: \"never\" is not a time"),
      ("subjects:\n" + (0...16).map { "  a\($0)*: none\n" }.joined(), "line 18: there are more than 16 patterns"),
    ])
  func errors(yaml: String, expected: String) {
    let error = #expect(throws: EditedFileError.self) { try ValidCertificates(bytes: Array(yaml.utf8)) }
    #expect(error?.description.hasPrefix(expected) == true, "\(error?.description ?? "")")
  }
}
