import FoundationEssentials

/// The configurations in a user's Secret that Kafka's clients take as they are.
///
/// Keys and certificates are inline wherever the format allows it, so that the Secret can be mounted anywhere.
struct KafkaClientFiles {
  var bootstrap: String
  /// PEM. The key is in PKCS #8, which is the only form that Java reads.
  var authorities: String
  var certificate: String
  var key: String
  /// nil: clients present the certificate.
  var login: (name: String, password: String)?
  var usesTLS = true

  private typealias Settings = ClientAdvice.Settings

  private static let mechanism = "SCRAM-SHA-512"

  /// By their keys in the Secret.
  var files: [String: String] {
    var files = [
      Names.keyStoreKey: key + certificate,
      Names.javaKey: Self.properties(common + java),
      Names.springKey: Self.properties(
        [("spring.kafka.bootstrap-servers", bootstrap), ("spring.kafka.security.protocol", securityProtocol)]
          + java.map { ("spring.kafka.properties.\($0.name)", $0.value) }),
      Names.connectKey: Self.properties(common + java + ClientAdvice.connect + connectors),
      Names.librdkafkaKey: Self.json(
        common + librdkafka("pem", authorities, certificate, key) + ClientAdvice.librdkafka),
      // A value in this format cannot have several lines, so it names the files beside it.
      Names.kcatKey: Self.properties(
        common + librdkafka("location", Names.trustKey, Names.certificateKey, Names.privateKeyKey)
          + ClientAdvice.librdkafka),
    ]
    (files[Names.usernameKey], files[Names.passwordKey], files[Names.jaasKey]) = (login?.name, login?.password, jaas)
    return files
  }

  /// The settings of Confluent's registry clients, by their keys in the Secret.
  ///
  /// They stay out of `files`: a program that uses another registry must not move to this one at its next start, when its
  /// schemas may not have been imported yet.
  func registryFiles(url: String) -> [String: String] {
    var java = Self.ofRegistry([("url", url)] + trustStore)
    // Python's client takes certificates only as files.
    var python: Settings = [("url", url), ("ssl.ca.location", Names.trustKey)]
    if let login {
      let basic = (name: "basic.auth.user.info", value: "\(login.name):\(login.password)")
      java += [("basic.auth.credentials.source", "USER_INFO"), basic]
      python.append(basic)
    } else {
      java += Self.ofRegistry(keyStore)
      python += [("ssl.certificate.location", Names.certificateKey), ("ssl.key.location", Names.privateKeyKey)]
    }
    return [
      Names.registryURLKey: url,
      Names.registryJavaKey: Self.properties(java),
      Names.registryPythonKey: Self.json(python),
    ]
  }

  /// Java's serializers share their settings with Kafka's client, and know their own by this prefix.
  private static func ofRegistry(_ settings: Settings) -> Settings {
    settings.map { ("schema.registry.\($0.name)", $0.value) }
  }

  private var securityProtocol: String { (login == nil ? "" : "SASL_") + (usesTLS ? "SSL" : "PLAINTEXT") }
  private var common: Settings { [("bootstrap.servers", bootstrap), ("security.protocol", securityProtocol)] }

  private var jaas: String? {
    login.map {
      "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"\($0.name)\" password=\"\($0.password)\";"
    }
  }

  private var java: Settings {
    guard let jaas else { return trustStore + keyStore }
    return trustStore + [("sasl.mechanism", Self.mechanism), ("sasl.jaas.config", jaas)]
  }

  private var trustStore: Settings {
    usesTLS ? [("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", authorities)] : []
  }

  private var keyStore: Settings {
    [("ssl.keystore.type", "PEM"), ("ssl.keystore.certificate.chain", certificate), ("ssl.keystore.key", key)]
  }

  /// The clients of a worker's connectors inherit only its bootstrap address.
  private var connectors: Settings {
    let credentials: Settings = [("security.protocol", securityProtocol)] + java
    return ["producer", "consumer", "admin"].flatMap { client in
      credentials.map { ("\(client).\($0.name)", $0.value) }
    }
  }

  /// - Parameter form: `pem` for contents, `location` for paths.
  private func librdkafka(_ form: String, _ authorities: String, _ certificate: String, _ key: String) -> Settings {
    let trust: Settings = usesTLS ? [("ssl.ca.\(form)", authorities)] : []
    guard let login else { return trust + [("ssl.certificate.\(form)", certificate), ("ssl.key.\(form)", key)] }
    return trust + [
      ("sasl.mechanism", Self.mechanism), ("sasl.username", login.name), ("sasl.password", login.password),
    ]
  }

  /// As `java.util.Properties` reads them.
  private static func properties(_ settings: Settings) -> String {
    settings.map { name, value in
      let lines = value.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
      return "\(name)=\(lines.joined(separator: "\\n"))\n"
    }.joined()
  }

  private static func json(_ settings: Settings) -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    do {
      let bytes = try encoder.encode(Dictionary(uniqueKeysWithValues: settings.map { ($0.name, $0.value) }))
      return String(decoding: bytes, as: UTF8.self) + "\n"
    } catch { preconditionFailure("a map of strings cannot be encoded as JSON: \(error)") }
  }
}

extension Names {
  // MARK: Keys of users' Secrets, for Kafka's clients

  static let javaKey = "kafka.properties"
  /// Spring Boot looks for this name in a directory.
  static let springKey = "application.properties"
  static let connectKey = "connect.properties"
  static let librdkafkaKey = "librdkafka.json"
  static let kcatKey = "kcat.conf"
  static let keyStoreKey = "keystore.pem"
  static let usernameKey = "username"
  static let passwordKey = "password"
  static let jaasKey = "sasl.jaas.config"
  /// Only for a user with a password.
  static let loginKeys = [usernameKey, passwordKey, jaasKey]
  static let registryURLKey = "registry-url"
  static let registryJavaKey = "registry.properties"
  static let registryPythonKey = "registry.json"
  /// A Secret has these only with `spec.schemaRegistry`.
  static let registryKeys = [registryURLKey, registryJavaKey, registryPythonKey]
}
