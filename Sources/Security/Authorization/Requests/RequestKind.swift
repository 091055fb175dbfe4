/// The purpose of a request, regardless of the API that it arrives through.
package enum RequestKind: Sendable, Hashable, CaseIterable {
  case produce
  case consume
  /// Who the members are and who leads.
  case servers
  /// Whether the server works.
  case health
  /// Which services there are.
  case reflection
  /// A node asks to be a member.
  case join
  /// A node asks another about its merged files.
  case files
  /// How the cluster is doing. The action `monitor` allows it too, which the broker asks about.
  case status
  /// Changes of the cluster.
  case admin
  /// Something about a topic that the request names: its handler asks again, for `produce`, `consume` or `admin` on that topic.
  case topic

  /// The authorization that a request needs.
  package enum Requirement: Sendable, Hashable {
    /// Whoever has shown a certificate of the cluster's CA may do it.
    case authenticated
    case permission(Object, Action)
    /// A node of the cluster may do it; of others, those who have the permission.
    case nodeOrPermission(Object, Action)
  }

  package var requirement: Requirement {
    switch self {
    case .produce: .permission(.log, .produce)
    case .consume: .permission(.log, .consume)
    case .admin: .permission(.log, .admin)
    // A node shows by its certificate that it belongs here. A line for each node would have to be written before it
    // comes. The status tells it nothing that its log does not, and so logctl can ask from a node's own host.
    case .join, .files, .status: .nodeOrPermission(.log, .admin)
    // Every client asks for the servers first, whatever it may do then; proglog asks for no permission either.
    case .servers: .authenticated
    // Health says nothing of the records, and what asks for it, balancers and probes, should not need lines of a
    // policy: a mistake in one would take all servers out of service. Reflection tells what is in this repository.
    // Still, neither is for strangers: a certificate is what keeps them from learning that there is a server at all.
    case .health, .reflection: .authenticated
    case .topic: .authenticated
    }
  }

  /// The same on something else than the log.
  func requirement(on object: Object) -> Requirement {
    switch requirement {
    case .authenticated: .authenticated
    case .permission(_, let action): .permission(object, action)
    case .nodeOrPermission(_, let action): .nodeOrPermission(object, action)
    }
  }
}

/// Who asks: the common name of a certificate, or a URI of its subject alternative names.
package struct Subject: Sendable, Hashable, CustomStringConvertible {
  package let text: String

  package init(_ text: String) { self.text = text }

  package var description: String { text }

  package static func == (left: Self, right: Self) -> Bool { left.text.isSame(as: right.text) }
}

/// The target of a request: a topic, a group or a transactional ID by its name, or `*`.
package struct Object: Sendable, Hashable, CustomStringConvertible {
  package let text: String
  private var isNamedLog = false

  package init(_ text: String) { self.text = text }

  /// A topic, a group or a transactional ID. Permissions of before there were topics are about `*`, which is the log that was there.
  package init(named name: String) {
    isNamedLog = name == Self.logTopic
    text = isNamedLog ? Self.log.text : name
  }

  /// Denials tell the name `log` from the cluster.
  var inDenials: Object { isNamedLog ? Object(Self.logTopic) : self }

  /// The topic `log`, and with `admin` the cluster. It is this literal in proglog's policies and no pattern there.
  package static let log = Object("*")
  /// The one name that no permission can have: it is `*` there.
  package static let logTopic = "log"

  package func hash(into hasher: inout Hasher) { hasher.combine(text) }

  package var description: String { text }

  package static func == (left: Self, right: Self) -> Bool { left.text.isSame(as: right.text) }
}

/// An operation on an object.
package struct Action: Sendable, Hashable, CustomStringConvertible {
  package let text: String

  package init(_ text: String) { self.text = text }

  package static let produce = Action("produce")
  package static let consume = Action("consume")
  package static let admin = Action("admin")
  /// Looks at topics, groups and the cluster, and neither reads records nor changes anything.
  package static let monitor = Action("monitor")

  /// The general actions that the server checks. ``narrow`` has those for one kind of object.
  package static let known: [Action] = [produce, consume, admin, monitor]

  package var description: String { text }

  package static func == (left: Self, right: Self) -> Bool { left.text.isSame(as: right.text) }
}

/// One of the three values of a request, in the order in which a model's `r` names them.
enum RequestField: Int, Sendable, CaseIterable {
  case subject
  case object
  case action

  /// The maximum length of a name in a request or a policy. Common names have at most 64 characters; URIs may be
  /// longer.
  static let maximumBytes = 512
}

/// Who is at the other end of a connection, as its certificate says.
package struct Identity: Sendable, Hashable {
  /// The purpose of the certificate.
  package enum Profile: Sendable, Hashable {
    case client
    /// A member of the cluster.
    case node
    /// May do everything, for emergencies: also when no rule lets anybody in.
    case admin
  }

  package let subject: Subject
  package let profile: Profile
  /// The `notBefore` of its certificate, in seconds since 1970; nil if it has shown none to this node.
  package var certifiedFrom: Int64?
  /// Its certificate's whole subject, `CN=alice,O=Example`, by which Kafka's ACLs name it; nil without a certificate.
  package var certificateSubject: String?
  /// The same as Java spells it, and so as ACLs that come from Kafka do; nil if that is no different.
  package var javaSubject: String?

  /// Nil for a name that no line of a policy can hold: empty, longer than a field may be, or with control characters,
  /// which would forge lines of a log.
  package init?(subject: Subject, profile: Profile) {
    let bytes = subject.text.utf8
    guard (1...RequestField.maximumBytes).contains(bytes.count), !bytes.contains(where: { $0 < 0x20 || $0 == 0x7F })
    else { return nil }
    self.subject = subject
    self.profile = profile
  }
}
