import Authorization
import KubernetesClient

/// One line of the servers' policy for a ProgLogUser.
struct Permission: Sendable, Hashable {
  /// As the policy has it: `*` is topic `log` unless it is denied, and what ends with `*` stands for many names.
  var object: String
  var action: Authorization.Action
  /// Keeps a pattern out of a longer prefix of another namespace. A policy with such lines goes by the first that matches.
  var isExclusion = false
  /// From `spec.deny`: it wins over every permission.
  var isDenial = false
}

extension Permission {
  /// The lines for a user whose rules were checked against the grants. If there are exclusions, longer names come first.
  static func all(of user: TeamUser, under grants: Grants) -> [Permission] {
    let namespace = user.key.namespace
    var seen: Set<Permission> = []
    var lines: [Permission] = []
    for (name, action) in requests(of: user, under: grants) {
      let within = namespace == grants.log.namespace ? [] : nested(in: name, action, for: namespace, grants)
      lines += (objects(name).map { Permission(object: $0, action: action) } + within).filter {
        seen.insert($0).inserted
      }
    }
    // Earlier releases refuse a policy that denies a narrow action, so a denial covers groups and IDs of that name too.
    let denials = user.denials.flatMap { rule in
      (rule.topics + rule.subjects).flatMap { $0 == TopicRule.log ? [$0] : objects($0) }.flatMap { object in
        rule.actions.map { Permission(object: object, action: Authorization.Action($0.rawValue), isDenial: true) }
      }
    }.filter { seen.insert($0).inserted }
    guard lines.contains(where: \.isExclusion) else { return denials + lines }
    return denials + lines.sorted { $0.object.prefix { $0 != "*" }.count > $1.object.prefix { $0 != "*" }.count }
  }

  /// Names and patterns, each with what the user may do to it.
  private static func requests(of user: TeamUser, under grants: Grants) -> [(String, Authorization.Action)] {
    let named: [(action: Authorization.Action, kind: ObjectKind, lists: [[String]])] = [
      (.consume, .group, user.rules.compactMap(\.groups)),
      (.produce, .transactionalID, user.rules.compactMap(\.transactionalIDs)),
    ]
    // The broad actions also cover groups and IDs with the topics' names. They are written wherever that is no more than
    // was asked for, because servers of every release know them.
    let confined = named.filter { !$0.lists.isEmpty }.map(\.action)
    var requests: [(String, Authorization.Action)] = []
    for rule in user.rules {
      for topic in rule.topics {
        for action in rule.actions.map({ Authorization.Action($0.rawValue) }) {
          requests.append((topic, confined.contains(action) ? action.narrowed(to: .topic) ?? action : action))
        }
      }
    }
    for (action, kind, lists) in named {
      guard let narrow = action.narrowed(to: kind) else { continue }
      let topics = requests.filter { $0.1 == action }.map(\.0)
      let byDefault = ownPatterns(around: topics, of: user, grants).filter { !topics.contains($0) }
      requests += (lists.isEmpty ? byDefault : Array(lists.joined())).map { ($0, narrow) }
    }
    requests += controlledGroups(of: user, under: grants).map { ($0, .adminGroup) }
    // The servers ask about a subject as about a topic. The narrow actions keep groups and IDs of that name out.
    for rule in user.rules {
      for action in rule.actions.map({ Authorization.Action($0.rawValue) }) {
        requests += rule.subjects.map { ($0, action.narrowed(to: .topic) ?? action) }
      }
    }
    return requests
  }

  /// The groups and queues that the user may change and delete: those that it may use by a rule that does more than read.
  private static func controlledGroups(of user: TeamUser, under grants: Grants) -> [String] {
    let rules = user.rules.filter { $0.actions.contains(.produce) || $0.actions.contains(.admin) }
    guard user.rules.allSatisfy({ $0.groups == nil }) else { return rules.flatMap { $0.groups ?? [] } }
    let topics = rules.filter { $0.actions.contains(.consume) }.flatMap(\.topics)
    return ownPatterns(around: topics, of: user, grants)
      + topics.filter { ownPatterns(around: [$0], of: user, grants).isEmpty }
  }

  /// A pattern for each prefix of the user's namespace that one of the topics belongs to.
  private static func ownPatterns(around topics: [String], of user: TeamUser, _ grants: Grants) -> [String] {
    Set(topics.compactMap(grants.prefix(of:))).filter { grants.isGranted($0, to: user.key.namespace) }.sorted().map {
      "\($0)*"
    }
  }

  /// Takes other namespaces' prefixes out of a pattern, and puts the namespace's own prefixes inside of those back in.
  private static func nested(
    in name: String, _ action: Authorization.Action, for namespace: String, _ grants: Grants
  ) -> [Permission] {
    guard name.hasSuffix("*") else { return [] }
    let inner = grants.prefixes(within: String(name.dropLast()))
    let foreign = inner.filter { !grants.isGranted($0, to: namespace) }
    let regained = inner.filter { grants.isGranted($0, to: namespace) && foreign.contains(where: $0.hasPrefix) }
    // Earlier releases refuse a policy that denies a narrow action. Release 0.6.0 only warns of the one that it does not know, and
    // denying `admin` instead would also overrule the ACLs of topics.
    let broad = action == .adminGroup ? action : action.broadened?.action ?? action
    return foreign.map { Permission(object: "\($0)*", action: broad, isExclusion: true) }
      + regained.map { Permission(object: "\($0)*", action: action) }
  }

  private static func objects(_ name: String) -> [String] {
    switch name {
    case TopicRule.log: ["*"]
    case "*": ["*", "**"]
    default: [name]
    }
  }
}
