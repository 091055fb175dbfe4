/// Evaluates the matcher as the tree that it is, on texts, and keeps what decided. It shares nothing with the
/// compiled form but the patterns.
struct Explainer {
  private let model: AccessModel
  private let rules: [PolicyRule]
  private let roles: RoleNames
  private let values: [String]

  /// A condition's result, and the parts of the condition that caused it.
  private struct Finding {
    let holds: Bool
    let reasons: [String]
    var paths: [Explanation.RolePath] = []
  }

  init(model: AccessModel, rules: [PolicyRule], roles: RoleNames, subject: Subject, object: Object, action: Action) {
    self.model = model
    self.rules = rules
    self.roles = roles
    values = [subject.text, object.text, action.text]
  }

  /// nil: this reading of the line does not match the request.
  func explain(_ decision: Decision, by written: PolicyRule) -> Explanation? {
    let findings = rules.lazy.filter { $0.line == written.line }.map { find(model.matcher, $0) }
    return findings.first(where: \.holds).map {
      Explanation(decision: decision, decidingLine: line(written, $0.reasons), roles: $0.paths, nearest: [])
    }
  }

  private func line(_ rule: PolicyRule, _ reasons: [String]) -> Explanation.Line {
    Explanation.Line(number: rule.line, text: rule.text, reasons: reasons)
  }

  /// Lines that would have allowed, the nearest first; of equally near ones those that count first.
  func nearest() -> [Explanation.Line] {
    let found = rules.enumerated().filter(\.element.isAllow).map { place, rule in
      (place: place, rule: rule, reasons: find(model.matcher, rule).reasons)
    }
    return found.sorted { ($0.reasons.count, $0.place) < ($1.reasons.count, $1.place) }
      .prefix(Explanation.maximumNearest).map { line($0.rule, $0.reasons) }
  }

  // MARK: Conditions

  private func find(_ condition: Condition, _ rule: PolicyRule) -> Finding {
    switch condition {
    case .test(let number): return find(model.tests[number], rule)
    case .not(let condition):
      let finding = find(condition, rule)
      return Finding(holds: !finding.holds, reasons: finding.reasons)
    case .all(let conditions): return join(conditions, rule, decisive: false)
    case .any(let conditions): return join(conditions, rule, decisive: true)
    }
  }

  /// Explains `&&` by its failing operands, and `||` by one that holds. If no operand decides alone, the reason is all
  /// operands for `&&`, and the one that came closest for `||`.
  private func join(_ conditions: [Condition], _ rule: PolicyRule, decisive: Bool) -> Finding {
    let findings = conditions.map { find($0, rule) }
    let deciding = findings.filter { $0.holds == decisive }
    if decisive {
      let fewest = (deciding.isEmpty ? findings : deciding).min { $0.reasons.count < $1.reasons.count }
      return Finding(
        holds: !deciding.isEmpty, reasons: fewest?.reasons ?? [], paths: deciding.isEmpty ? [] : fewest?.paths ?? [])
    }
    let reasons = (deciding.isEmpty ? findings : deciding).flatMap(\.reasons)
    return Finding(
      holds: deciding.isEmpty, reasons: reasons, paths: deciding.isEmpty ? findings.flatMap(\.paths) : [])
  }

  // MARK: Tests

  private func find(_ test: Test, _ rule: PolicyRule) -> Finding {
    switch test.kind {
    case .equal(let left, let right):
      return compare(test, value(left, rule), value(right, rule))
    case .different(let left, let right):
      let finding = compare(test, value(left, rule), value(right, rule))
      return Finding(holds: !finding.holds, reasons: finding.reasons)
    case .member(let member, let list):
      let value = value(member, rule)
      let others = list.map { self.value($0, rule) }
      let holds = others.contains { $0.isSame(as: value) }
      let names = others.map(Self.quoted).joined(separator: ", ")
      return Finding(
        holds: holds, reasons: ["\(test.text): \(Self.quoted(value)) is\(holds ? "" : " not") in (\(names))"])
    case .pattern(let kind, let value, let pattern):
      return match(test, kind, self.value(value, rule), self.value(pattern, rule))
    case .role(let member, let role): return follow(test, value(member, rule), value(role, rule))
    }
  }

  private func compare(_ test: Test, _ left: String, _ right: String) -> Finding {
    let isSame = left.isSame(as: right)
    return Finding(
      holds: isSame, reasons: ["\(test.text): \(Self.quoted(left)) is\(isSame ? "" : " not") \(Self.quoted(right))"])
  }

  private func match(_ test: Test, _ kind: Pattern.Kind, _ value: String, _ pattern: String) -> Finding {
    // Every pattern was compiled once when the files were read.
    guard let compiled = try? Pattern(kind, pattern) else { return Finding(holds: false, reasons: [test.text]) }
    let holds = compiled.matches(value.utf8.span)
    let verb = holds ? "matches" : "does not match"
    return Finding(holds: holds, reasons: ["\(test.text): \(Self.quoted(value)) \(verb) \(Self.quoted(pattern))"])
  }

  private func follow(_ test: Test, _ member: String, _ role: String) -> Finding {
    if member.isSame(as: role) {
      return Finding(holds: true, reasons: ["\(test.text): \(Self.quoted(member)) is \(Self.quoted(role))"])
    }
    guard let path = roles.path(from: member, to: role) else {
      let reason = "\(test.text): \(Self.quoted(member)) is not \(Self.quoted(role)) and does not have it as a role"
      return Finding(holds: false, reasons: [reason])
    }
    return Finding(
      holds: true, reasons: ["\(test.text): \(Self.quoted(member)) has the role \(Self.quoted(role))"], paths: [path])
  }

  private func value(_ operand: Operand, _ rule: PolicyRule) -> String {
    switch operand {
    case .request(let field): values[field.rawValue]
    case .policy(let number): rule.fields[number]
    case .literal(let text): text
    }
  }

  private static func quoted(_ text: String) -> String { "'\(text)'" }
}

/// Why a request is allowed or denied: the line that decides, or the lines that came nearest to it.
package struct Explanation: Sendable, Equatable {
  /// A line, and what of the matcher holds for it or does not.
  package struct Line: Sendable, Equatable {
    package let number: Int
    package let text: String
    /// The tests that make it match, or those that keep it from it.
    package let reasons: [String]
  }

  /// How a subject comes to a role: `alice → writers → staff`, with the lines of the policy that say so.
  package struct RolePath: Sendable, Equatable {
    package let names: [String]
    package let lines: [Int]
  }

  package let decision: Decision
  /// The line that decides; nil where none does.
  package let decidingLine: Line?
  /// By which roles it matches.
  package let roles: [RolePath]
  /// Without a deciding line: the lines that fail by the fewest tests, at most `maximumNearest`.
  package let nearest: [Line]

  package static let maximumNearest = 3
}

extension AccessPolicy {
  /// Decides as `decide` does, but looks at every line, and says why. A narrow action is decided as the server decides it:
  /// together with the action that includes it.
  package func explain(subject: Subject, object: Object, action: Action) -> Explanation {
    let (broad, kind) = action.broadened.map { ($0, Optional($1)) } ?? (action, nil)
    let decision =
      kind.map { decide(subject: subject, object: object, action: broad, kind: $0) }
      ?? decide(subject: subject, object: object, action: action)
    let roles = RoleNames(links)
    func explainer(_ action: Action, _ denials: Denials? = nil) -> Explainer {
      Explainer(
        model: denials?.model ?? model, rules: denials?.rules ?? rules, roles: roles, subject: subject,
        object: denials == nil ? object : object.inDenials, action: action)
    }
    if let rule = rules.first(where: { decision.reason == .line($0.line) }) {
      // A denial of using a group also denies administering it.
      for asked in [broad, action, .consume, .consumeGroup] {
        for reading in [nil] + denials {
          if let found = explainer(asked, reading).explain(decision, by: rule) { return found }
        }
      }
    }
    let nearest = decision.isAllowed ? [] : explainer(hasNarrowActions ? action : broad).nearest()
    return Explanation(decision: decision, decidingLine: nil, roles: [], nearest: nearest)
  }
}

/// Role links by name, to tell how a member comes to a role.
struct RoleNames {
  /// By the bytes of the member's name.
  private var links: [[UInt8]: [RoleLink]] = [:]

  init(_ links: [RoleLink]) {
    for link in links { self.links[Array(link.member.utf8), default: []].append(link) }
  }

  /// A shortest way; nil if there is none within the depth that roles may have.
  func path(from member: String, to role: String) -> Explanation.RolePath? {
    var known: Set<[UInt8]> = [Array(member.utf8)]
    var frontier = [Explanation.RolePath(names: [member], lines: [])]
    for _ in 0..<RoleGraph.maximumDepth {
      var next: [Explanation.RolePath] = []
      for path in frontier {
        for link in links[Array((path.names.last ?? "").utf8)] ?? [] {
          let longer = Explanation.RolePath(names: path.names + [link.role], lines: path.lines + [link.line])
          if link.role.isSame(as: role) { return longer }
          if known.insert(Array(link.role.utf8)).inserted { next.append(longer) }
        }
      }
      frontier = next
    }
    return nil
  }
}
