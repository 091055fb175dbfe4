import Basics
import TestSupport
import Testing

@testable import KafkaClient

func settings(_ text: String, bootstrap: String? = "localhost:9092") throws -> KafkaClientSettings {
  try KafkaClientSettings(bootstrap: bootstrap, properties: Array(text.utf8), file: "client.properties")
}

@Suite struct SettingsTests {
  private static let sasl = "security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\n"

  @Test(arguments: [
    ("k=v", "v"), (" k : v", "v"), ("k\tv", "v"), ("k", ""), ("k==v", "=v"), ("k=a\\\r\n  b\r\n", "ab"),
    ("#c\\\nk=v", "v"), ("!k=x\rk=v", "v"), ("k=a\\\\\nb", "a\\"), ("k=a\\\n#b", "a#b"), ("k=a\\", "a"),
    (#"k=\u00e9\t\:"#, "é\t:"), ("k=1\nk=2", "2"), ("\u{FEFF}k=v", "v"), (#"\k=v"#, "v"),
  ])
  func readsJavasSyntax(text: String, value: String) throws {
    #expect(try JavaProperties(parsing: Array(text.utf8)).entries["k"]?.value == value)
  }

  @Test(
    arguments: [[0xFF, 0xFE, 0x6B, 0, 0x3D, 0, 0xE9, 0], [0x6B, 0x3D, 0xE9], [0x6B, 0x3D, 0xC3, 0xA9]] as [[UInt8]])
  func readsUTF16AndLatin1AndUTF8(bytes: [UInt8]) throws {
    #expect(try JavaProperties(parsing: bytes).entries["k"]?.value == "é")
  }

  @Test(arguments: [
    ("sasl.jaas.config=a.Module required \\\n username=\"ann\" \\\n password=\"p; =w\";", "p; =w"),
    (#"sasl.jaas.config=a.Module required username = ann password='p"w' ;"#, #"p"w"#),
    (#"sasl.jaas.config=a.Module required username="ann" password="p\\"w";"#, #"p"w"#),
    (#"sasl.jaas.config=a.Module required /* old: "x"; */ username="ann" password="p//w"; // rotated"#, "p//w"),
    ("sasl.username=ann\nsasl.password=p\\uw ", #"p\uw"#),
  ])
  func findsTheLogin(text: String, password: String) throws {
    let login = try #require(try settings(Self.sasl + text).login)
    #expect((login.user, login.password) == ("ann", password))
  }

  @Test(arguments: [
    ("\nsecurity.protocol=TLS", "client.properties, line 2, security.protocol: 'TLS' is unknown"),
    ("security.protocol=SSL\\\nsasl.password=sesame", "this value is unknown"),
    ("security.protocol=SASL_SSL", "set sasl.mechanism"),
    ("security.protocol=SASL_SSL\nsasl.mechanisms=AWS_MSK_IAM", "'AWS_MSK_IAM' is not supported"),
    (sasl + "sasl.jaas.config=a.Module required username=\"ann\" password=\"sesame", "line 3, sasl.jaas.config"),
    (sasl + "sasl.password=sesame", "it needs a user"), ("request.timeout.ms=30s", "milliseconds"),
    ("security.protocol=SSL\nssl.ca.location=/missing.pem", "/missing.pem: cannot open it"),
  ])
  func refusesWithPlaceAndRemedyButNoPassword(text: String, expected: String) throws {
    let error = try #require(throws: KafkaClientError.self) { try settings(text) }
    #expect(error.says(expected) && !error.says("sesame") && !error.isTransient, "\(error)")
  }

  @Test func takesBrokersFromTheArgumentBeforeTheFile() throws {
    let text = "bootstrap.servers=SSL://a:1, [::1]:2\nacks=all\nsesame"
    #expect(try settings(text, bootstrap: nil).bootstrap.map(\.description) == ["a:1", "[::1]:2"])
    #expect(try settings(text, bootstrap: "b:3").bootstrap.map(\.description) == ["b:3"])
    #expect(try settings(text).ignoredKeys == ["acks", "line 3"])
    #expect(throws: KafkaClientError.self) { try settings(text, bootstrap: "b") }
  }

  @Test func readsPKCS12WithAndWithoutAKey() async throws {
    let (files, directory) = (try await PublicCertificate(names: "DNS:localhost"), try TemporaryDirectory())
    let script = """
      openssl pkcs12 -export -passout pass:sesame -nokeys -in "$2" -out "$1/trust"
      openssl pkcs12 -export -passout pass:sesame -in "$3" -inkey "$4" -out "$1/key"
      """
    #expect(
      try await run("/bin/sh", ["-ec", script, "sh", directory.path, files.root, files.chain, files.key]).status == 0)
    let text = """
      security.protocol=SSL
      ssl.truststore.location=\(directory.file("trust"))
      ssl.keystore.location=\(directory.file("key"))
      ssl.keystore.password=sesame
      ssl.truststore.password=
      """
    #expect(try settings(text + "sesame").tls?.hasIdentity == true)
    let error = try #require(throws: KafkaClientError.self) { try settings(text + "wrong") }
    #expect(error.says("correct ssl.truststore.password"))
  }

  @Test func resolvesKafkasConfigProviders() async throws {
    let directory = try TemporaryDirectory()
    #expect(
      try await run("/bin/sh", ["-ec", #"cd "$1"; echo word=sesame >file; printf ann >name"#, "sh", directory.path])
        .status == 0)
    let providers = ["f": "File", "d": "Directory", "e": "EnvVar"].map {
      "config.providers.\($0).class=org.apache.kafka.common.config.provider.\($1)ConfigProvider\n"
    }
    let text =
      Self.sasl + "config.providers=f, d,e\n" + providers.joined()
      + "sasl.username=${d:\(directory.path):name}\nsasl.password="
    let resolved = try settings(text + "${f:\(directory.file("file")):word}-${other:x}")
    #expect(
      resolved.login?.user == "ann" && resolved.login?.password == "sesame-${other:x}" && resolved.ignoredKeys == [])
    #expect(try settings(text + "${e:PATH}").login?.password.contains("/") == true)
    let error = try #require(throws: KafkaClientError.self) { try settings(text + "${e:PROGLOG_UNSET}") }
    #expect(error.says("sasl.password: the environment variable PROGLOG_UNSET is not set"))
  }

  @Test(arguments: ["PBE-SHA1-RC2-40", "PBE-SHA1-3DES"])
  func readsOldTruststores(cipher: String) async throws {
    let files = try await PublicCertificate(names: "DNS:localhost")
    let script = #"openssl pkcs12 -export -legacy -certpbe "$1" -passout pass:sesame -nokeys -in "$2" -out "$2.p12""#
    #expect(try await run("/bin/sh", ["-ec", script, "sh", cipher, files.chain]).status == 0)
    let bytes = try SmallFile.read(files.chain + ".p12")
    #expect(try KeyStore(bytes, password: "sesame", keyPassword: nil, wantsKey: false).certificates.count == 2)
    #expect(throws: KeyStore.Problem.password) {
      try KeyStore(bytes, password: "wrong", keyPassword: nil, wantsKey: false)
    }
  }

  @Test func readsKeysWhosePasswordIsNotASCII() async throws {
    let (files, directory) = (try await PublicCertificate(names: "DNS:localhost"), try TemporaryDirectory())
    let script = """
      cd "$1"
      openssl pkcs12 -export -passout "pass:$4" -in "$2" -inkey "$3" -out pkcs12
      for name in aes des old plain; do cp "$2" $name; done
      openssl pkcs8 -topk8 -v2 aes-256-cbc -passout "pass:$4" -in "$3" >>aes
      openssl pkcs8 -topk8 -v2 des3 -passout "pass:$4" -in "$3" >>des
      openssl pkey -traditional -aes128 -passout "pass:$4" -in "$3" >>old
      cat "$3" >>plain
      """
    #expect(
      try await run("/bin/sh", ["-ec", script, "sh", directory.path, files.chain, files.key, "größe"]).status == 0)
    func open(_ name: String, _ password: String) throws -> KafkaClientSettings {
      try settings(
        """
        security.protocol=SSL
        ssl.keystore.location=\(directory.file(name))
        ssl.keystore.password=größe
        ssl.key.password=\(password)
        """)
    }
    for name in ["pkcs12", "aes", "plain"] { #expect(try open(name, "größe").tls?.hasIdentity == true, "\(name)") }
    for (name, password, remedy) in [
      ("aes", "grüße", "correct ssl.key.password"), ("des", "größe", "openssl pkcs8"),
      ("old", "größe", "openssl pkcs8"),
    ] {
      let error = try #require(throws: KafkaClientError.self) { try open(name, password) }
      #expect(error.says(remedy), "\(name)")
    }
  }
}

extension KafkaClientError {
  func says(_ text: String) -> Bool { description.firstRange(of: text) != nil }
}
