/// Who logs in, and how.
struct SaslLogin: Sendable, CustomReflectable {
  enum Mechanism: String {
    case plain = "PLAIN"
    case scramSHA256 = "SCRAM-SHA-256"
    case scramSHA512 = "SCRAM-SHA-512"
  }

  var mechanism: Mechanism
  var user: String
  var password: String
  /// Whether user and password are the ID and the HMAC of a delegation token.
  var isToken = false

  /// Keeps the password out of whatever prints the settings.
  var customMirror: Mirror { Mirror(self, children: ["mechanism": mechanism, "user": user]) }
}

extension SaslLogin {
  init(_ reader: inout PropertyReader, security: PropertyReader.Value) throws(KafkaClientError) {
    let choices = "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"
    guard let named = try reader.take("sasl.mechanism", "sasl.mechanisms") else {
      throw security.refused("Kafka's default mechanism, GSSAPI, is not supported: set sasl.mechanism to \(choices)")
    }
    guard let mechanism = Mechanism(rawValue: named.text.uppercased()) else {
      throw named.refused("\(named.shown) is not supported: use a listener and a user with \(choices)")
    }
    if let jaas = try reader.take("sasl.jaas.config") {
      guard let options = Self.options(ofJAAS: jaas.text), let user = options["username"],
        let password = options["password"]
      else {
        let module = mechanism == .plain ? "plain.PlainLoginModule" : "scram.ScramLoginModule"
        throw jaas.refused(
          "no user name and password can be read from it: write org.apache.kafka.common.security.\(module) required "
            + #"username="NAME" password="PASSWORD"; and end each line but the last with a backslash"#)
      }
      self.init(
        mechanism: mechanism, user: user, password: password, isToken: options["tokenauth"]?.lowercased() == "true")
    } else if let user = try reader.take("sasl.username"), let password = try reader.take("sasl.password") {
      self.init(mechanism: mechanism, user: user.text, password: password.text)
    } else {
      throw named.refused("it needs a user: set sasl.jaas.config, or both sasl.username and sasl.password")
    }
  }

  /// Parses `Module flag name="value" name=value;`, with Java's comments. nil: it has another shape.
  private static func options(ofJAAS text: String) -> [String: String]? {
    var rest = text.unicodeScalars[...]
    func skipBlanksAndComments() {
      while true {
        rest = rest.drop(while: \.properties.isWhitespace)
        if rest.starts(with: "//".unicodeScalars) {
          rest = rest.drop { $0 != "\n" && $0 != "\r" }
        } else if rest.starts(with: "/*".unicodeScalars) {
          rest = rest.dropFirst(2)
          while !rest.isEmpty, !rest.starts(with: "*/".unicodeScalars) { rest = rest.dropFirst() }
          rest = rest.dropFirst(2)
        } else {
          return
        }
      }
    }
    func skip(_ sign: Unicode.Scalar) -> Bool {
      skipBlanksAndComments()
      return rest.first == sign && rest.popFirst() != nil
    }
    func word() -> String? {
      guard let quote = ["\"", "'"].first(where: skip) else {
        let word = rest.prefix { !$0.properties.isWhitespace && $0 != "=" && $0 != ";" }
        rest = rest[word.endIndex...]
        return word.isEmpty ? nil : String(word)
      }
      var word = ""
      while let next = rest.popFirst() {
        if next == quote { return word }
        let escaped = next == "\\" ? rest.popFirst() : nil
        word.unicodeScalars.append(escaped.map { ["n": "\n", "r": "\r", "t": "\t"][$0] ?? $0 } ?? next)
      }
      return nil
    }
    guard word() != nil, word() != nil else { return nil }
    var options: [String: String] = [:]
    while !skip(";"), !rest.isEmpty {
      guard let name = word(), skip("="), let value = word() else { return nil }
      options[name] = value
    }
    skipBlanksAndComments()
    return rest.isEmpty ? options : nil
  }
}
