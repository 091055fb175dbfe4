import ArgumentParser
import Authorization

/// Commands on the rules of access: the files, without a server, and the ACLs in the log.
struct ACLCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "acl",
    abstract: "Checks a model and a policy, and explains what they allow.",
    discussion: """
      'check' reads the files that the server gets with --acl-model-file and --acl-policy-file, and contacts no \
      server. 'list', 'add' and 'remove' manage the ACLs in a cluster's log.

      Example:
        logctl acl check root '*' produce --model model.conf --policy policy.csv
      """,
    subcommands: [ACLCheckCommand.self, ACLListCommand.self, ACLAddCommand.self, ACLRemoveCommand.self])
}

/// Says whether a request would be allowed, and why.
struct ACLCheckCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "check",
    abstract: "Says whether a subject may perform an action on an object, and why.",
    discussion: """
      Prints the decision, the policy line behind it, and which tests of the model's matcher that line passes; or the \
      lines that come closest to allowing the request, and which tests they fail.

      The subject is the common name of a client's certificate, or a user of Kafka's port. The object is the name of a \
      topic, a consumer group or a transactional ID. The object '*' is the topic log, and with admin the cluster; \
      quote it for the shell.

      The action is produce, consume, admin or monitor. Using a group needs consume, deleting or changing it needs \
      admin, and a transactional ID needs produce. For one kind of object, check produce-topic, consume-topic, \
      consume-group, admin-group or produce-transaction.

      Lines that probably do not do what they seem to are reported as warnings on standard error.

      Exit code: 0 allowed, 1 denied, 2 the files cannot be used.

      Examples:
        logctl acl check root '*' produce --model model.conf --policy policy.csv
        logctl acl check ann orders consume --model model.conf --policy policy.csv
      """)

  @Argument(help: ArgumentHelp("Who makes the request.", valueName: "subject"))
  var subject: String

  @Argument(help: ArgumentHelp("A topic, group or transactional ID; '*' is the topic log.", valueName: "object"))
  var object: String

  @Argument(help: ArgumentHelp("produce, consume, admin or monitor.", valueName: "action"))
  var action: String

  @Option(help: ArgumentHelp("The model: the server's --acl-model-file.", valueName: "file"))
  var model: String

  @Option(help: ArgumentHelp("The policy: the server's --acl-policy-file.", valueName: "file"))
  var policy: String

  func run() throws {
    let files: AccessPolicy
    do { files = try PolicyFiles(modelPath: model, policyPath: policy).load() } catch {
      Terminal.complain("\(error)")
      throw ExitCode(ACLCheckCode.unusable.rawValue)
    }
    for warning in files.warnings { Terminal.complain("warning: \(warning)") }
    let check = ACLCheck(subject: Subject(subject), object: Object(object), action: Action(action), policy: files)
    do { try Terminal.write(Array(check.text.utf8), to: 1) } catch is OutputClosed {
      // Whoever read the output has enough.
    } catch let error as SystemError {
      Terminal.complain("\(error)")
      throw ExitCode(ACLCheckCode.unusable.rawValue)
    }
    if !check.explanation.decision.isAllowed { throw ExitCode(ACLCheckCode.denied.rawValue) }
  }
}

/// Exit codes, a promise to scripts. They are this command's own: a denial must not be taken for a failure, nor the
/// other way round.
enum ACLCheckCode: Int32 {
  case denied = 1
  case unusable = 2
}

/// A request, what the policy says to it, and how that is printed.
struct ACLCheck {
  let subject: Subject
  let object: Object
  let action: Action
  let explanation: Explanation
  private let policyName: String
  /// Whether the object was given as `log`.
  private let isRenamed: Bool
  /// Actions of the policy that the server considers beside the one that was checked.
  private let narrower: [Action]

  init(subject: Subject, object: Object, action: Action, policy: AccessPolicy) {
    self.subject = subject
    isRenamed = object.text == Object.logTopic
    // `*` is the cluster for these actions, and the topic `log` for the others.
    let isLog = object == .log && ![.admin, .monitor].contains(action)
    self.object = Object(named: isLog ? Object.logTopic : object.text)
    self.action = action
    explanation = policy.explain(subject: subject, object: self.object, action: action)
    policyName = policy.policyName
    narrower = policy.hasNarrowActions ? ObjectKind.allCases.compactMap(action.narrowed) : []
  }

  var text: String { lines.map { "\($0)\n" }.joined() }

  private var lines: [String] {
    var lines = [decision]
    if let line = explanation.decidingLine { lines += text(of: line) }
    for path in explanation.roles {
      let places = path.lines.map { "\(policyName):\($0)" }.joined(separator: ", ")
      lines.append("role: \(path.names.joined(separator: " → ")) (\(places))")
    }
    for line in explanation.nearest { lines += text(of: line, prefix: "nearest: ") }
    if isRenamed { lines.append("note: the topic \(Object.logTopic) is called \(Object.log) in rules") }
    if !narrower.isEmpty {
      let actions = narrower.map(\.text).joined(separator: " or ")
      lines.append("note: the policy has narrower actions; check \(actions) for the server's decision")
    }
    if !(Action.known + Action.narrow).contains(action) {
      let known = Action.known.map(\.text).joined(separator: ", ")
      lines.append("note: the server asks for no action '\(action)'; it asks for \(known)")
    }
    return lines
  }

  private var decision: String {
    let decision = explanation.decision
    switch (decision.isAllowed, decision.reason) {
    case (true, .line): return "allowed: \(subject) permitted to \(action) to \(object)"
    case (true, .noLine): return "allowed: \(subject) permitted to \(action) to \(object), by the model alone"
    case (false, .line): return "denied: \(subject) not permitted to \(action) to \(object)"
    case (false, .noLine): return "denied: \(subject) not permitted to \(action) to \(object), for no line allows it"
    }
  }

  private func text(of line: Explanation.Line, prefix: String = "") -> [String] {
    ["\(prefix)\(policyName):\(line.number): \(line.text)"] + line.reasons.map { "  \($0)" }
  }
}
