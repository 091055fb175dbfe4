import ArgumentParser
import ProgLogAPI
import ProgLogClient

/// The options that describe ACLs, or select them.
struct ACLOptions: ParsableArguments {
  typealias ACL = AdminClient.ACL

  @Option(
    help: ArgumentHelp(
      "A user, or a certificate's common name or whole subject; '*' is every client.", valueName: "name"))
  var user: String?

  @Option(
    help: ArgumentHelp(
      "One of \(ACLView.operations.map(\.name).joined(separator: ", ")). Can be repeated.", valueName: "name"))
  var operation: [String] = []

  @Option(help: ArgumentHelp("A topic; '*' is every topic.", valueName: "name"), completion: .topics)
  var topic: String?

  @Option(help: ArgumentHelp("A consumer group; '*' is every group.", valueName: "name"), completion: .groups)
  var group: String?

  @Option(help: ArgumentHelp("A transactional ID; '*' is every ID.", valueName: "name"))
  var transactionalId: String?

  @Flag(help: "The cluster.")
  var cluster = false

  @Flag(help: "The resource's name is a prefix of names.")
  var prefix = false

  @Option(help: ArgumentHelp("The client's IP address; '*' is every address.", valueName: "address"))
  var host: String?

  @Flag(help: "A denial, which wins over every permission.")
  var deny = false

  private var resources: [(type: ACL.ResourceType, name: String)] {
    let all: [(ACL.ResourceType, String?)] = [
      (.topic, self.topic), (.group, self.group), (.transactionalID, self.transactionalId),
      (.cluster, self.cluster ? "kafka-cluster" : nil),
    ]
    return all.compactMap { type, name in name.map { (type, $0) } }
  }

  var hasResource: Bool { !self.resources.isEmpty }

  func validate() throws {
    // In a filter, an empty text would select everything.
    guard !([self.user, self.host] + self.resources.map(\.name)).contains("") else {
      throw ValidationError("a name or address is empty")
    }
    guard self.user?.hasPrefix("User:") != true else { throw ValidationError("--user takes the name without 'User:'") }
    guard self.resources.count <= 1 else {
      throw ValidationError("give only one of --topic, --group, --transactional-id and --cluster")
    }
    guard !self.prefix || (self.hasResource && !self.cluster) else {
      throw ValidationError("--prefix needs --topic, --group or --transactional-id")
    }
    if let name = self.resources.first?.name, name.hasSuffix("*"), self.prefix || name != "*" {
      throw ValidationError(
        "'*' is no pattern in '\(name)': leave it out, and give --prefix for all names that begin so")
    }
    for name in self.operation where !ACLView.operations.contains(where: { $0.name == name }) {
      throw ValidationError(
        "--operation: '\(name)' is none of \(ACLView.operations.map(\.name).joined(separator: ", "))")
    }
  }

  /// One for each operation. What was not given is unspecified.
  ///
  /// - Parameter pattern: of a resource without `--prefix`.
  func messages(pattern: ACL.PatternType) -> [ACL] {
    var acl = ACL()
    if let resource = self.resources.first {
      (acl.resourceType, acl.name, acl.patternType) = (resource.type, resource.name, self.prefix ? .prefixed : pattern)
    }
    (acl.principal, acl.host) = (self.user.map { "User:\($0)" } ?? "", self.host ?? "")
    if self.deny { acl.permission = .deny }
    let operations = ACLView.operations.filter { self.operation.contains($0.name) }.map(\.value)
    return (operations.isEmpty ? [.unspecified] : operations).map { operation in
      acl.operation = operation
      return acl
    }
  }
}

/// An ACL as it is printed.
struct ACLView: Encodable {
  static let operations: [(name: String, value: AdminClient.ACL.Operation)] = [
    ("all", .all), ("read", .read), ("write", .write), ("create", .create), ("delete", .delete), ("alter", .alter),
    ("describe", .describe), ("describe-configs", .describeConfigs), ("alter-configs", .alterConfigs),
  ]

  let principal: String
  let host: String
  let permission: String
  let operation: String
  let resource: String
  let name: String
  let pattern: String

  init(_ acl: AdminClient.ACL) {
    (self.principal, self.host, self.name) = (acl.principal, acl.host, acl.name)
    (self.permission, self.pattern) = ("\(acl.permission)", "\(acl.patternType)")
    (self.operation, self.resource) = (Self.words("\(acl.operation)"), Self.words("\(acl.resourceType)"))
  }

  /// `transactional-id` for `transactionalID`.
  private static func words(_ name: String) -> String {
    zip(" " + name, name).map { ($1.isUppercase && $0.isLowercase ? "-" : "") + $1.lowercased() }.joined()
  }

  static func table(_ views: [ACLView]) -> String {
    TextTable.text(
      [["PRINCIPAL", "HOST", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "PATTERN"]]
        + views.map { [$0.principal, $0.host, $0.permission, $0.operation, $0.resource, $0.name, $0.pattern] })
  }
}
