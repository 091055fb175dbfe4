import KubernetesClient

/// A ProgLogUser that may use the log, with rights on topics that its namespace was granted.
struct TeamUser: Sendable, Hashable {
  var key: ObjectKey
  var uid: String
  var rules: [TopicRule]

  /// In rules and as the common name of its certificate. No other user has a `/` in its name, so that nobody can take the name of another
  /// namespace's user.
  var subject: String { "\(key)" }

  /// Its Secret goes with it.
  var ownerReference: JSONValue {
    [
      "apiVersion": .string(ResourceType.progLogUser.apiVersion), "kind": .string(ResourceType.progLogUser.kind),
      "name": .string(key.name), "uid": .string(uid), "controller": true,
    ]
  }

  var accessRules: [ProgLogSpec.AccessControlList.Rule] {
    rules.flatMap { rule in
      rule.topics.flatMap { topic in
        Self.objects(topic).map { .init(subject: subject, object: $0, actions: rule.actions) }
      }
    }
  }

  /// In the policy `*` is topic `log`, and what ends with `*` stands for many.
  private static func objects(_ topic: String) -> [String] {
    switch topic {
    case TopicRule.log: ["*"]
    case "*": ["*", "**"]
    default: [topic]
    }
  }
}

/// What somebody may do with some topics.
struct TopicRule: Sendable, Hashable {
  /// Names, or their beginnings with a `*` behind.
  var topics: [String]
  var actions: [ProgLogSpec.Action] = [.produce, .consume]

  /// The topic that every log has; it belongs to the log's own namespace.
  static let log = "log"

  /// In bytes, about what its lines take in the policy.
  func policyBytes(_ subject: String) -> Int {
    topics.reduce(0) { $0 + $1.utf8.count + subject.utf8.count + 24 } * actions.count
  }
}

extension TopicRule {
  init(_ reader: SpecReader) throws(InvalidSpec) {
    topics = try reader.texts(
      "topics", most: 64, longest: Syntax.longestTopicName + 1,
      allowed: "a topic's name, or a prefix followed by *, such as shop.*"
    ) { text in
      let isPattern = text.hasSuffix("*")
      return isPattern ? Syntax.isPartOfTopicName(String(text.dropLast())) : Syntax.isTopicName(text)
    }
    guard !topics.isEmpty else { throw reader.invalid("topics", "must have at least one entry") }
    actions = try reader.choices("actions") ?? actions
  }
}

/// The ProgLogUsers that name a log: whom it lets in, and why not the others.
struct TeamUsers {
  private(set) var accepted: [TeamUser] = []
  private(set) var refused: [ObjectKey: TeamRefusal] = [:]

  /// The common name of a certificate has so many characters (RFC 5280).
  private static let longestSubject = 64
  /// What their rules take in the servers' ConfigMap, which can hold 1 MiB in all. One team's rules are not to keep others' from being applied.
  private static let policyBytes = 512 * 1024

  init() {}

  init(_ observation: Observation, grants: [ProgLogSpec.Grant]) {
    var room = Self.policyBytes
    for resource in observation.ofTeams(.progLogUser) where !resource.isBeingDeleted {
      let key = resource.key
      do throws(TeamRefusal) {
        let rules = try Self.rules(of: resource)
        for topic in rules.flatMap(\.topics) {
          try Grants(grants, of: observation.identity).check(topic, for: key.namespace)
        }
        guard "\(key)".count <= Self.longestSubject else {
          throw TeamRefusal(
            .invalidSpec,
            "certificates would have the name \(key), which is longer than \(Self.longestSubject) characters: choose a shorter "
              + "metadata.name")
        }
        let bytes = rules.reduce(0) { $0 + $1.policyBytes("\(key)") }
        guard bytes <= room else {
          throw TeamRefusal(
            .tooManyRules,
            "the rules of all users of this log would take more than \(Self.policyBytes) bytes: use patterns")
        }
        room -= bytes
        accepted.append(TeamUser(key: key, uid: resource.uid, rules: rules))
      } catch { refused[key] = error }
    }
  }

  private static func rules(of resource: KubernetesObject) throws(TeamRefusal) -> [TopicRule] {
    do throws(InvalidSpec) {
      var rules: [TopicRule] = []
      for entry in try SpecReader(resource.content["spec"], at: "spec").objects("rules", most: 16) {
        rules.append(try TopicRule(entry))
      }
      return rules
    } catch { throw TeamRefusal(.invalidSpec, error.description) }
  }
}

/// Which topics a namespace may name.
struct Grants {
  private let grants: [ProgLogSpec.Grant]
  private let log: Identity

  init(_ grants: [ProgLogSpec.Grant], of log: Identity) {
    self.grants = grants
    self.log = log
  }

  /// - Parameter topic: a name, or a beginning with a `*` behind.
  func check(_ topic: String, for namespace: String) throws(TeamRefusal) {
    if namespace == log.namespace { return }
    let prefixes = grants.filter { $0.namespace == namespace }.map(\.prefix)
    // `log` is every log's own, whatever it begins with.
    if topic != TopicRule.log, prefixes.contains(where: topic.hasPrefix) { return }
    let granted = prefixes.isEmpty ? "none" : "those that begin with \(prefixes.joined(separator: " or "))"
    throw TeamRefusal(
      .notGranted,
      "ProgLog \(log.namespace)/\(log.name) grants topic '\(topic)' to no resource of namespace \(namespace); of its topics it grants "
        + "\(granted): see its spec.grants")
  }
}

/// Why nothing is done for a resource of a team.
struct TeamRefusal: Error, Hashable {
  enum Reason: String {
    case invalidSpec = "InvalidSpec"
    case notGranted = "NotGranted"
    case tooManyRules = "TooManyRules"
    case logMissing = "LogMissing"
    case logNotReady = "LogNotReady"
    case noCertificates = "NoCertificates"
    case topicExists = "TopicExists"
    case topicOwned = "TopicOwned"
    case fewerPartitions = "FewerPartitions"
    case refused = "Refused"
    case reserved = "Reserved"
  }

  var reason: Reason
  var message: String

  init(_ reason: Reason, _ message: String) {
    self.reason = reason
    self.message = message
  }
}
