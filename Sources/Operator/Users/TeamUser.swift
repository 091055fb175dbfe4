import KubernetesClient

/// A ProgLogUser that may use the log, with rights on topics that its namespace was granted.
struct TeamUser: Sendable, Hashable {
  var key: ObjectKey
  var uid: String
  var rules: [TopicRule]
  /// `spec.deny`. A field of its own, because an earlier operator would read a rule with a flag as a permission.
  var denials: [TopicRule] = []
  var settings = UserSettings()
  /// The permissions that its rules yield under the log's grants.
  var permissions: [Permission] = []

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
}

/// A rule about the actions that a user may take on some topics.
struct TopicRule: Sendable, Hashable {
  /// Names, or their beginnings with a `*` behind.
  var topics: [String]
  var actions: [ProgLogSpec.Action] = [.produce, .consume]
  /// In the same form. Nil in all of a user's rules: those under the prefixes that its topics belong to.
  var groups: [String]?
  var transactionalIDs: [String]?
  /// The schema registry's subjects that the actions also apply to, beside those of the topics.
  var subjects: [String] = []

  /// The topic that every log has; it belongs to the log's own namespace.
  static let log = "log"
}

extension TopicRule {
  /// - Parameter isDenial: a denial has only topics, subjects and actions, and names all actions that read or change unless it says otherwise.
  init(_ reader: SpecReader, isDenial: Bool = false) throws(InvalidSpec) {
    topics = try Self.names("topics", of: "a topic's name", reader) ?? []
    subjects = try Self.subjects(reader)
    if topics.isEmpty, subjects.isEmpty {
      throw reader.invalid("topics", "must have at least one entry, unless there are subjects")
    }
    actions = try reader.choices("actions") ?? (isDenial ? [.produce, .consume, .admin] : actions)
    if isDenial { return }
    groups = try Self.names("groups", of: "a group's name", reader)
    transactionalIDs = try Self.names("transactionalIDs", of: "a transactional ID", reader)
  }

  private static func subjects(_ reader: SpecReader) throws(InvalidSpec) -> [String] {
    let subjects = try reader.texts(
      "subjects", most: 64, longest: Syntax.longestTopicName + 1,
      allowed: "a subject, or a prefix followed by *, such as shop/*"
    ) { Syntax.isPartOfSubject($0.hasSuffix("*") ? String($0.dropLast()) : $0) }
    // The servers never ask about these names, so the rule would permit or deny nothing.
    if let subject = subjects.first(where: { $0.hasSuffix("-key") || $0.hasSuffix("-value") }) {
      throw reader.invalid("subjects", "has \"\(subject)\", which has the rights of its topic: name that in topics")
    }
    return subjects
  }

  private static func names(_ field: String, of kind: String, _ reader: SpecReader) throws(InvalidSpec) -> [String]? {
    guard reader.member(field) != nil else { return nil }
    return try reader.texts(
      field, most: 64, longest: Syntax.longestTopicName + 1,
      allowed: "\(kind), or a prefix followed by *, such as shop.*"
    ) { text in
      let isPattern = text.hasSuffix("*")
      return isPattern ? Syntax.isPartOfTopicName(String(text.dropLast())) : Syntax.isTopicName(text)
    }
  }
}

/// The ProgLogUsers that name a log: whom it lets in, and why not the others.
struct TeamUsers: Equatable {
  private(set) var accepted: [TeamUser] = []
  private(set) var refused: [ObjectKey: TeamRefusal] = [:]

  /// The common name of a certificate has so many characters (RFC 5280).
  private static let longestSubject = 64

  init() {}

  init(_ observation: Observation, grants: [ProgLogSpec.Grant]) {
    let withSubjects = Grants(grants.includingSubjects, of: observation.identity)
    let grants = Grants(grants, of: observation.identity)
    for resource in observation.ofTeams(.progLogUser) where !resource.isBeingDeleted {
      let key = resource.key
      do throws(TeamRefusal) {
        let (rules, denials) = (try Self.rules("rules", of: resource), try Self.rules("deny", of: resource))
        try grants.check(rules, for: key.namespace)
        for subject in rules.flatMap(\.subjects) { try withSubjects.check("subject", subject, for: key.namespace) }
        guard "\(key)".count <= Self.longestSubject else {
          throw TeamRefusal(
            .invalidSpec,
            "certificates would have the name \(key), which is longer than \(Self.longestSubject) characters: choose a shorter "
              + "metadata.name")
        }
        accepted.append(
          TeamUser(key: key, uid: resource.uid, rules: rules, denials: denials, settings: UserSettings(of: resource)))
      } catch { refused[key] = error }
    }
    for index in accepted.indices {
      accepted[index].permissions = Permission.all(of: accepted[index], under: withSubjects)
    }
    let excess = RuleBudget(grants).refusals(among: accepted)
    accepted.removeAll { excess[$0.key] != nil }
    refused.merge(excess) { $1 }
  }

  private static func rules(_ field: String, of resource: KubernetesObject) throws(TeamRefusal) -> [TopicRule] {
    do throws(InvalidSpec) {
      var rules: [TopicRule] = []
      for entry in try SpecReader(resource.content["spec"], at: "spec").objects(field, most: 16) {
        rules.append(try TopicRule(entry, isDenial: field == "deny"))
      }
      return rules
    } catch { throw TeamRefusal(.invalidSpec, error.description) }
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
    case topicDeleted = "TopicDeleted"
    case topicMissing = "TopicMissing"
    case queueExists = "QueueExists"
    case queueOwned = "QueueOwned"
    case queueDeleted = "QueueDeleted"
    case awaitingMirror = "AwaitingMirror"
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
