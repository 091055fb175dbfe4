import Basics
import Foundation
import ProgLogClient
import TestSupport
import Testing

@testable import Logctl

@Suite("logctl's contexts")
struct ContextTests {
  private static let text = """
    # Ada's
    current-context: production
    contexts:
      production:
        addrs: [a:1, "b:2"]
        tls:
          ca-file: /ca.pem
          cert-file: /ada.pem
          key-file: /ada-key.pem
          server-name: log.example.com
      here:
        addrs: c:3,d:4
      public:
        addrs: e:5
        tls: {}
    """

  private func file(_ text: String = Self.text) throws -> ContextFile { try ContextFile(path: "f", text: text) }

  @Test("a file is read")
  func reads() throws {
    let file = try self.file()
    #expect(file.contexts.map(\.name) == ["production", "here", "public"])
    #expect(file.contexts.map(\.addrs) == [["a:1", "b:2"], ["c:3", "d:4"], ["e:5"]])
    #expect(
      try file.current?.tls
        == TLSFields(
          ca: .file("/ca.pem"), cert: .file("/ada.pem"), key: .file("/ada-key.pem"), serverName: "log.example.com"))
    #expect(file.contexts[1].tls == nil && file.contexts[2].tls == TLSFields())
    #expect(try self.file("").contexts.isEmpty)
    for nothing in ["# nothing\n", "contexts:\n", "current-context: \"\"\ncontexts: null\n"] {
      #expect(try self.file(nothing).current == nil)
    }
    #expect(try self.file(Self.text.replacing("\n", with: "\r\n")) == file)
  }

  @Test(
    "what makes no sense is an error with its place",
    arguments: [
      ("contexts: [a]", "f:1: this must be a mapping"),
      ("context:\n  a: 1", "f:1: there is no key 'context' here; known keys are current-context, contexts"),
      ("contexts:\n  a:\n    addr: x:1", "f:3: there is no key 'addr' here; known keys are addrs, tls, registry"),
      ("contexts:\n  a:\n    tls: {ca-file: /x}", "the context a has no addrs"),
      ("contexts:\n  a:\n    addrs: []", "the context a has no addrs"),
      (
        "contexts:\n  a:\n    addrs: x:1\n    tls: {keys: /x}",
        "f:4: there is no key 'keys' here; known keys are ca-file"
      ),
      ("contexts:\n  a: {addrs: [[x]]}", "f:2: this must be a non-empty text"), ("a: [", ": this is not valid YAML: "),
      ("contexts:\n\ta: {}", "f:2: this is not valid YAML: found character that cannot start any token"),
      ("contexts: {a: {addrs: b:1}, a: {addrs: c:1}}", "a appears twice"),
      ("contexts:\n  a\u{A0}:\n    addrs: b:1", "f:2: there is a no-break space (U+00A0) in 'a\u{A0}'"),
    ])
  func refuses(text: String, message: String) throws {
    let error = #expect(throws: ContextError.self) { try self.file(text) }
    #expect(error?.description.contains(message) == true, "\(String(describing: error))")
  }

  @Test("a current context that is not there is an error only for who needs it")
  func missing() throws {
    let file = try self.file("current-context: x\n" + "contexts: {a: {addrs: a:1}}")
    let error = #expect(throws: ContextError.self) { try file.current }
    #expect(error?.description == "f: there is no context 'x'; known contexts: a")
    #expect(try file.context("a").addrs == ["a:1"])
  }

  @Test(
    "choosing another changes one line",
    arguments: [
      ("contexts: {}", "current-context: \"b\"\ncontexts: {}"),
      ("# x\ncurrent-context: a # y\ncontexts: {}\n", "# x\ncurrent-context: \"b\"\ncontexts: {}\n"),
      ("---\ncontexts: {}", "---\ncurrent-context: \"b\"\ncontexts: {}"),
      ("# x\r\ncurrent-context: a\r\ncontexts: {}\r\n", "# x\r\ncurrent-context: \"b\"\r\ncontexts: {}\r\n"),
      ("# x\r\ncontexts: {}", "# x\r\ncurrent-context: \"b\"\r\ncontexts: {}"),
    ])
  func replaces(text: String, expected: String) {
    #expect(ContextFile.replacingCurrent(in: text, by: "b") == expected)
  }

  @Test("a file that is changed keeps its encoding and its line ends, its mode, and the link that leads to it")
  func keeps() throws {
    let directory = try TemporaryDirectory()
    let (path, link) = (directory.file("real.yaml"), directory.file("config.yaml"))
    let environment = Environment { $0 == ContextFile.pathVariable ? link : nil }
    let text = Self.text.replacing("\n", with: "\r\n")
    let utf16 = text.utf16.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
    try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: "real.yaml")
    for bytes in [Array(text.utf8), [0xEF, 0xBB, 0xBF] + text.utf8, [0xFF, 0xFE] + utf16] {
      try Data(bytes).write(to: URL(filePath: path))
      try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
      try ContextFile(environment: environment).use("here")
      let changed = try EditedText(decoding: Array(try Data(contentsOf: URL(filePath: path))))
      #expect(changed.text == text.replacing("current-context: production", with: "current-context: \"here\""))
      let original = try EditedText(decoding: bytes)
      #expect(changed.encoding == original.encoding)
      #expect(try ContextFile(environment: environment).currentName == "here")
      let attributes = try FileManager.default.attributesOfItem(atPath: path)
      #expect((attributes[.posixPermissions] as? NSNumber)?.intValue == 0o600)
      #expect(try FileManager.default.destinationOfSymbolicLink(atPath: link) == "real.yaml")
    }
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var addr: String?
    var context: String?
    var environment: [String: String] = [:]
    var file = ContextTests.text
    var seeds: [String]
    var isSecure = false
    var testDescription: String { "\(addr ?? "-") \(context ?? "-") \(environment)" }
  }

  @Test(
    "the servers are those of the option, the context, the environment, the current context, or the default",
    arguments: [
      Case(file: "", seeds: ["127.0.0.1:8400"]), Case(seeds: ["a:1", "b:2"], isSecure: true),
      Case(environment: ["LOGCTL_ADDR": "x:1"], seeds: ["x:1"]),
      Case(context: "here", environment: ["LOGCTL_ADDR": "x:1"], seeds: ["c:3", "d:4"]),
      Case(environment: ["LOGCTL_CONTEXT": "here"], seeds: ["c:3", "d:4"]),
      Case(context: "public", environment: ["LOGCTL_CONTEXT": "here"], seeds: ["e:5"], isSecure: true),
      Case(addr: "y:1,[::1]:2", environment: ["LOGCTL_ADDR": "x:1"], seeds: ["y:1", "[::1]:2"]),
      Case(addr: "y:1", context: "production", seeds: ["y:1"], isSecure: true),
      Case(environment: ["LOGCTL_ADDR": "x:1", "LOGCTL_CONTEXT": "production"], seeds: ["x:1"], isSecure: true),
    ])
  func access(_ item: Case) throws {
    let access = try ServerAccess(
      addr: item.addr, context: item.context, tls: TLSFields(), environment: Environment { item.environment[$0] },
      contexts: self.file(item.file))
    #expect(access.seeds.map(\.description) == item.seeds)
    #expect((access.security != .plaintext) == item.isSecure)
  }

  @Test("certificates and keys may stand in the file itself; a file beside them is read")
  func contents() throws {
    let text = """
      current-context: log
      contexts:
        log:
          addrs: a:1
          tls:
            ca: |
              one
              two
            cert: c
            key: k
      """
    let none = Environment { _ in nil }
    func access(_ tls: TLSFields) throws -> ServerAccess {
      try ServerAccess(addr: nil, context: nil, tls: tls, environment: none, contexts: self.file(text))
    }
    #expect(
      try access(TLSFields()).security
        == .contents(TLSContents(authorities: "one\ntwo\n", certificate: "c", privateKey: "k")))
    let directory = try TemporaryDirectory()
    let path = directory.file("ca.pem")
    try Data("other".utf8).write(to: URL(filePath: path))
    #expect(
      try access(TLSFields(ca: .file(path))).security
        == .contents(TLSContents(authorities: "other", certificate: "c", privateKey: "k")))
    #expect(throws: ContextError.self) { try access(TLSFields(ca: .file("/nowhere/ca.pem"))) }
    #expect(throws: ContextError.self) { try self.file("contexts: {a: {addrs: a:1, tls: {ca: x, ca-file: y}}}") }
    #expect(!ContextShowCommand.text(try #require(try self.file(text).current)).contains("k\n"))
  }

  @Test("options of TLS turn it on, and replace the fields of the context")
  func tls() throws {
    let none = Environment { _ in nil }
    let alone = try ServerAccess(
      addr: "y:1", context: nil, tls: TLSFields(ca: .file("/x")), environment: none, contexts: self.file())
    #expect(alone.security == .tls(TLSFiles(authorities: "/x")))
    let both = try ServerAccess(
      addr: nil, context: nil, tls: TLSFields(serverName: "n"), environment: none, contexts: self.file())
    #expect(
      both.security
        == .tls(
          TLSFiles(authorities: "/ca.pem", certificate: "/ada.pem", privateKey: "/ada-key.pem", serverName: "n")))
    let half = "contexts: {a: {addrs: a:1, tls: {key-file: /x}}}"
    #expect(throws: ContextError.self) {
      try ServerAccess(addr: nil, context: "a", tls: TLSFields(), environment: none, contexts: self.file(half))
    }
  }
}
