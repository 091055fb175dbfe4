import KubernetesClient
import Synchronization
import Testing

@testable import Operator

@Suite struct PasswordTests {
  private static let both: JSONValue = ["kafka": ["usersSecret": "people", "userPasswords": true]]
  private static let password: JSONValue = ["authentication": "Password"]

  /// Returns the logins that the first server finds in the file that it is told to read.
  private func logins(_ lab: UserLab) throws -> [String: String] {
    let pod = try #require(lab.cluster[.pod, "log-0"])
    let variables = pod.spec["containers"]?.array?.first?["env"]?.array ?? []
    #expect(variables.contains { $0["name"]?.string == "PROGLOG_KAFKA_USERS_FILE" })
    let volume = pod.spec["volumes"]?.array?.first { $0["name"]?.string == Names.kafkaUsersVolume }
    let name = try #require(volume?[path: "secret", "secretName"]?.string)
    return try PasswordList(lab.cluster[.secret, name], key: "users.yaml")?.passwords ?? [:]
  }

  @Test("a generated password works beside the listed ones, is in Secrets only, and goes with its user")
  func life() async throws {
    let lab = UserLab(Self.both)
    lab.write("people", in: "default", "users.yaml", "users: {ann: 007}")
    try await lab.settle()
    let pod = lab.cluster[.pod, "log-0"]?.uid
    lab.user("till", Self.password)
    try await lab.settle()
    let secret = lab.secret("till")
    let password = try #require(secret["password"])
    #expect(lab.ready("till").reason == "Serving" && secret["username"] == "shop/till")
    #expect(try logins(lab) == ["ann": "007", "shop/till": password])
    for key in ["kafka.properties", "application.properties", "connect.properties", "librdkafka.json", "kcat.conf"] {
      let text = secret[key] ?? ""
      #expect(text.contains(password) && text.contains("SASL_SSL") && !text.contains("ssl.key"), "\(key)")
    }
    let others = lab.cluster.state.withLock { $0.objects }.map {
      $0.key.type == .secret ? $0.value.metadata : $0.value.content
    }
    #expect(!"\(others)".contains(password))

    lab.cluster.annotate(Names.rollAuthorityAnnotation, "1")
    try await lab.settle()
    #expect(lab.secret("till")["password"] == password && lab.secret("till")["tls.crt"] != secret["tls.crt"])

    lab.cluster.remove(.progLogUser, "till", in: "shop")
    try await lab.settle()
    #expect(try logins(lab) == ["ann": "007"])
    lab.user("till", Self.password)
    try await lab.settle()
    #expect(try logins(lab)["shop/till"].map { $0 != password } == true)
    #expect(lab.cluster[.pod, "log-0"]?.uid == pod, "no team restarts a server")
  }

  @Test(
    "a password that is removed or unfit is replaced, one's own is taken, and none is left when the user wants none")
  func replacement() async throws {
    let lab = UserLab(["kafka": ["userPasswords": true]])
    lab.user("till", Self.password)
    try await lab.settle()
    for edit in [nil, "weak"] {
      let before = lab.secret("till")["password"]
      lab.write("till", "password", edit)
      try await lab.settle()
      let password = try #require(lab.secret("till")["password"])
      #expect(password != before && password.count == 32)
      #expect(try logins(lab) == ["shop/till": password])
    }
    #expect(lab.hasWarning("PasswordReplaced"))
    lab.write("till", "password", "my-own.Passw0rd")
    try await lab.settle()
    #expect(
      try logins(lab) == ["shop/till": "my-own.Passw0rd"]
        && lab.secret("till")["kcat.conf"]?.contains("my-own.Passw0rd") == true)
    lab.user("till")
    try await lab.settle()
    #expect(try logins(lab) == [:])
    #expect(!Names.loginKeys.contains(where: lab.secret("till").has))
  }

  @Test("a user is told while the servers do not take its password")
  func notInForce() async throws {
    let lab = UserLab()
    lab.user("till", Self.password)
    try await lab.settle()
    #expect(lab.ready("till").reason == "PasswordsDisabled" && lab.cluster.condition("Ready").reason == "Serving")
    lab.apply(["kafka": ["userPasswords": true]])
    lab.subject.sync()
    try await lab.subject.reconcile()
    #expect(lab.ready("till").reason == "PasswordPending")
    try await lab.settle()
    #expect(lab.ready("till").reason == "Serving")
    lab.apply([:])
    try await lab.settle()
    #expect(lab.cluster[.secret, "log-logins"] == nil)
  }

  @Test("a missing or malformed usersSecret shows in status and events", arguments: [false, true])
  func source(hasUserPasswords: Bool) async throws {
    let lab = UserLab(["kafka": ["usersSecret": "people", "userPasswords": .bool(hasUserPasswords)]])
    func expect(_ reason: String, _ words: String) async throws {
      try await lab.settle()
      let (degraded, ready) = (lab.cluster.condition("Degraded"), lab.cluster.condition("Ready"))
      #expect(degraded.reason == reason && degraded.message?.contains(words) == true, "\(degraded)")
      #expect(ready.status == "True" && ready.reason == reason && lab.hasWarning(reason))
    }
    try await expect("UsersSecretMissing", "it does not exist")
    lab.write("people", in: "default", "users.yml", "users: {ann: sesame}")
    try await expect("UsersSecretMissing", "it lacks the file")
    lab.write("people", in: "default", "users.yaml", "users: {ann: sesame}")
    try await lab.settle()
    #expect(lab.cluster.condition("Ready").reason == "Serving")
    lab.write("people", in: "default", "users.yaml", "users:\n  ann:\n")
    try await expect("UsersSecretInvalid", "line 2: this user has no password")
    guard hasUserPasswords else { return }
    lab.user("till", Self.password)
    try await lab.settle()
    #expect(try logins(lab).keys.sorted() == ["ann", "shop/till"])
  }

  @Test(
    "what is wrong with a list of passwords is told without quoting it",
    arguments: [
      ("", "it is empty"), ("sesame", "it is not a mapping"), ("ann: sesame", "line 1: this key is unknown"),
      ("users: [sesame]", "line 1: this is not a mapping"),
      ("users:\n  ann: *sesame", "line 2: this is not valid YAML"),
      (
        (1...40).reduce("[&0 sesame") { "\($0), &\($1) [*\($1 - 1), *\($1 - 1)]" } + ", {*40 : a}]",
        "line 1: aliases repeat more than 4 MiB"
      ),
      ((1...64).reduce("[&0 sesame") { "\($0), &\($1) [*\($1 - 1)]" } + "]", "line 1: there are more than 64 levels"),
      ("users: {sesame: a, sesame: b}", "a name appears more than once"),
      ("users: {\"\": sesame}", "line 1: this is not a valid user name"),
      ("users: {ann: \"ses\u{A0}ame\"}", "line 1: it contains a no-break space (U+00A0)"),
    ])
  func malformed(text: String, problem: String) {
    #expect(throws: PasswordList.Problem(text: problem)) { try PasswordList(bytes: Array(text.utf8)) }
  }

  @Test("any name and password survives being written again")
  func roundTrip() throws {
    let list = PasswordList(passwords: ["a: \"b\"": "null", "é#": "\\ \n'{", "007": "~"])
    #expect(try PasswordList(bytes: Array(list.text.utf8)) == list)
  }

  @Test("a password that does not fit into the servers' file is refused, and the file stays readable")
  func full() async throws {
    let lab = UserLab(Self.both)
    lab.write("people", in: "default", "users.yaml", "users:\n" + (1..<1000).map { "  u\($0): p\n" }.joined())
    lab.user("a", Self.password)
    lab.user("b", Self.password)
    try await lab.settle()
    #expect(lab.ready("a").reason == "Serving" && lab.ready("b").reason == "TooManyUsers")
    #expect(try logins(lab).count == 1000)
  }
}
