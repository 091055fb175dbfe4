import Authorization
import KubernetesClient

/// Who may do what, as logd reads it: casbin's model and policy.
struct AccessRules: Sendable, Hashable {
  var model: String
  var policy: String
}

// MARK: - From a ConfigMap

extension AccessRules {
  static let sourceModelFile = "model.conf"
  static let sourcePolicyFile = "policy.csv"

  /// Reads the rules from the ConfigMap that `spec.acl.configMap` names; nil unless it has both files.
  init?(copying configMap: KubernetesObject) {
    self.init(configMap, model: Self.sourceModelFile, policy: Self.sourcePolicyFile)
  }

  /// Reads the current rules from our own ConfigMap: a source that is missing for a while must not lock everybody out.
  init?(inForceIn configMap: KubernetesObject) {
    self.init(configMap, model: Names.aclModelFile, policy: Names.aclPolicyFile)
  }

  /// The error with which logd would refuse these rules, with its location and remedy. Running servers would keep their
  /// rules, but a starting one would not, and an access list is no reason to lose servers.
  var problem: String? {
    do throws(PolicyError) {
      _ = try AccessPolicy(
        model: SourceFile(name: Self.sourceModelFile, text: model),
        policy: SourceFile(name: Self.sourcePolicyFile, text: policy))
      return nil
    } catch { return error.description }
  }

  private init?(_ configMap: KubernetesObject, model: String, policy: String) {
    guard let files = configMap.content["data"], let model = files[model]?.string, let policy = files[policy]?.string
    else { return nil }
    self.init(model: model, policy: policy)
  }
}

// MARK: - From the spec

extension AccessRules {
  /// - Parameter header: the first line of the policy, a comment.
  init(
    rules: [ProgLogSpec.AccessControlList.Rule], users: [ProgLogSpec.User], teamUsers: [TeamUser] = [],
    header: String
  ) {
    let hasExclusions = teamUsers.contains { $0.permissions.contains(where: \.isExclusion) }
    // Where the first matching line decides, the spec's denials come first so that they still win.
    let ordered = hasExclusions ? rules.filter(\.isDenied) + rules.filter { !$0.isDenied } : rules
    let ofUsers = users.map { ProgLogSpec.AccessControlList.Rule(subject: $0.name, actions: $0.actions) }
    func ofTeams(denials: Bool) -> [String] {
      teamUsers.flatMap { user in
        user.permissions.filter { $0.isDenial == denials }.compactMap {
          Self.line(user.subject, $0.object, $0.action.text, isDenied: denials || $0.isExclusion)
        }
      }
    }
    // A line that is there twice is an error to logd. Told apart by bytes, as logd compares: to Swift two spellings of
    // one letter are equal.
    var seen: Set<[UInt8]> = []
    let all = ofTeams(denials: true) + (ordered + ofUsers).flatMap(Self.lines) + ofTeams(denials: false)
    let lines = all.filter { seen.insert(Array($0.utf8)).inserted }
    let deniesLog = teamUsers.contains { $0.permissions.contains { $0.isDenial && $0.object == TopicRule.log } }
    self.init(
      model: Self.model(
        effect: hasExclusions ? Self.firstLineWins : Self.denialWins, objects: deniesLog ? Self.deniedLog : ""),
      policy: header + lines.joined())
  }

  private static let denialWins = "some(where (p.eft == allow)) && !some(where (p.eft == deny))"
  /// An exclusion must yield to the spec's own rules, and to a still longer prefix of the user's namespace.
  private static let firstLineWins = "priority(p.eft) || deny"

  /// Servers of release 0.6.0 take a denial on `log` only with this, and later ones read a denial on `*` as one of every name.
  private static let deniedLog = #" || r.obj == "*" && p.obj == "log" && p.eft == "deny""#

  /// In a permission, a subject is no pattern. An object that ends with `*` stands for all topics whose names begin so, but `*`
  /// alone is topic `log`.
  ///
  /// - Parameter objects: further alternatives by which an object matches.
  private static func model(effect: String, objects: String) -> String {
    """
    [request_definition]
    r = sub, obj, act

    [policy_definition]
    p = sub, obj, act, eft

    [policy_effect]
    e = \(effect)

    [matchers]
    m = r.sub == p.sub && (r.obj == p.obj || p.obj != "*" && keyMatch(r.obj, p.obj)\(objects)) && r.act == p.act

    """
  }

  /// One for each action. A rule with a text that no line can hold has none, be it a grant or a denial: what it denies
  /// could only be granted by a rule with that same text.
  private static func lines(of rule: ProgLogSpec.AccessControlList.Rule) -> [String] {
    rule.actions.compactMap { line(rule.subject, rule.object, $0.rawValue, isDenied: rule.isDenied) }
  }

  private static func line(_ subject: String, _ object: String, _ action: String, isDenied: Bool) -> String? {
    guard let subject = field(subject), let object = field(object) else { return nil }
    return "p, \(subject), \(object), \(action), \(isDenied ? "deny" : "allow")\n"
  }

  /// A text as a field of a line, in quotes unless it is as plain as most names; nil for what no field can hold: nothing,
  /// too much, and controls, above all the end of a line.
  static func field(_ text: String) -> String? {
    let bytes = text.utf8
    guard (1...longestField).contains(bytes.count), !bytes.contains(where: { $0 < 0x20 || $0 == 0x7F }) else {
      return nil
    }
    if bytes.allSatisfy(isPlain) { return text }
    let quote = UInt8(ascii: "\"")
    return String(decoding: [quote] + bytes.flatMap { $0 == quote ? [quote, quote] : [$0] } + [quote], as: UTF8.self)
  }

  /// In bytes; logd takes no longer ones.
  private static let longestField = 512

  private static func isPlain(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
      UInt8(ascii: "*"), UInt8(ascii: "@"), UInt8(ascii: ":"), UInt8(ascii: "/"):
      true
    default: false
    }
  }
}
