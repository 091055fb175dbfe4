/// A model and a policy of casbin's kind, compiled. It does not change: a new policy is a new value.
package struct AccessPolicy: Sendable {
  /// One reference, so that a check costs no more than that to take hold of the policy.
  private final class Storage: Sendable {
    let model: AccessModel
    let rules: [PolicyRule]
    let links: [RoleLink]
    let compiled: CompiledPolicy
    let denials: [Denials]
    let modelName: String
    let policyName: String
    let warnings: [PolicyWarning]
    let hasNarrowActions: Bool
    /// Whether one of them narrows `produce` or `consume`. Otherwise those need no second look.
    let hasNarrowUses: Bool
    let hasMonitorAction: Bool
    let namedSubjects: NamedSubjects

    init(
      model: AccessModel, modelName: String, policy: SourceFile, checksEffects: Bool
    ) throws(PolicyError) {
      let file = try PolicyFile(policy, model: model)
      rules = file.rules
      links = file.links
      let narrow = Action.narrow.filter { action in file.rules.contains { $0.fields.contains(action.text) } }
      hasNarrowActions = !narrow.isEmpty
      hasNarrowUses = narrow.contains { $0 != .adminGroup }
      hasMonitorAction = file.rules.contains { $0.fields.contains(Action.monitor.text) }
      namedSubjects = NamedSubjects(model: model, rules: file.rules, links: file.links)
      let effects = EffectCheck(model: model, policyName: policy.name, rules: file.rules, links: file.links)
      warnings = model.warnings.all + file.warnings.all + (checksEffects ? try effects.warnings() : [])
      compiled = try CompiledPolicy(model, rules: file.rules, links: file.links, file: policy.name)
      denials = checksEffects ? try Denials.all(in: file, model: model, file: policy.name) : []
      self.model = model
      self.modelName = modelName
      policyName = policy.name
    }
  }

  private let storage: Storage

  /// Reads and compiles both texts. Whatever is not understood is an error: nothing is passed over. So is a denial that no call of a
  /// client could meet.
  package init(model: SourceFile, policy: SourceFile) throws(PolicyError) {
    try self.init(model: AccessModel(model), modelName: model.name, policy: policy, checksEffects: true)
  }

  /// - Parameter checksEffects: whether lines are held against what the server asks; else they may be about anything, and
  ///   mean just what they mean to casbin.
  init(
    model: AccessModel, modelName: String, policy: SourceFile, checksEffects: Bool = false
  ) throws(PolicyError) {
    storage = try Storage(model: model, modelName: modelName, policy: policy, checksEffects: checksEffects)
  }

  /// Whether the subject may do the action to the object. What no line and no part of the model allows is denied.
  /// Takes less than a microsecond where the matcher compares by `==` or `g`, and no memory.
  package func decide(subject: Subject, object: Object, action: Action) -> Decision {
    decision(outcome(subject, object, action))
  }

  /// The same for one kind of object: lines with the action and lines with its narrower one count alike. A policy without
  /// narrower actions is asked about the action alone, so it means what it means to casbin.
  package func decide(subject: Subject, object: Object, action: Action, kind: ObjectKind) -> Decision {
    decision(outcome(subject, object, action, kind: kind))
  }

  /// Whether a line allows `monitor` on the object or on `*`, and none denies it. A policy that does not use this action allows it to
  /// nobody, so that its wildcards mean what they meant before there was one.
  package func letsMonitor(_ subject: Subject, _ object: Object) -> Bool {
    guard storage.hasMonitorAction else { return false }
    let own = outcome(subject, object, .monitor)
    let decisive = own.place == nil ? outcome(subject, .log, .monitor) : own
    return decisive.isAllowed && decisive.place != nil
  }

  /// Whether a line gives `admin` on `*` to this subject by its name or by a role. A pattern or a model that allows everybody does not
  /// count.
  package func namesAsAdministrator(_ subject: Subject) -> Bool {
    let outcome = outcome(subject, .log, .admin)
    guard outcome.isAllowed, let line = outcome.place else { return false }
    return storage.rules[line].fields.contains { Subject($0) == subject }
      || storage.links.contains { Subject($0.member) == subject }
  }

  /// False if the policy certainly allows the subject nothing.
  package func mayAllow(_ subject: Subject) -> Bool {
    // Where the first line decides, a permission may come before the denial of everything.
    storage.namedSubjects.contains(subject)
      && (storage.model.effect == .priority || !Action.known.allSatisfy { denies(subject, .log, $0) })
  }

  /// Whether a line denies the request, which no ACL can then allow.
  package func denies(_ subject: Subject, _ object: Object, _ action: Action) -> Bool {
    guard !storage.denials.isEmpty else { return false }
    let outcome = outcome(subject, object, action)
    return !outcome.isAllowed && outcome.place != nil
  }

  private typealias Outcome = (isAllowed: Bool, place: Int?)

  private func outcome(_ subject: Subject, _ object: Object, _ action: Action) -> Outcome {
    addingDenials(to: storage.compiled.decide(subject, object, action), subject, object, action)
  }

  private func outcome(_ subject: Subject, _ object: Object, _ action: Action, kind: ObjectKind) -> Outcome {
    var outcome = outcome(subject, object, action)
    guard storage.hasNarrowActions || !storage.denials.isEmpty, let narrow = action.narrowed(to: kind) else {
      return outcome
    }
    if storage.hasNarrowUses || storage.hasNarrowActions && narrow == .adminGroup {
      outcome = merge(outcome, storage.compiled.decide(subject, object, narrow))
    }
    outcome = addingDenials(to: outcome, subject, object, narrow)
    // Whoever is shut out of a group must not delete or change it either.
    if narrow == .adminGroup {
      let use = self.outcome(subject, object, .consume, kind: .group)
      if !use.isAllowed { outcome = merge(outcome, use) }
    }
    return outcome
  }

  private func addingDenials(to outcome: Outcome, _ subject: Subject, _ object: Object, _ action: Action) -> Outcome {
    storage.denials.reduce(outcome) { merge($0, (false, $1.first(subject, object, action))) }
  }

  /// The outcome if the lines of both count. A denial counts even under the effect that casbin ignores it under.
  private func merge(_ first: Outcome, _ second: Outcome) -> Outcome {
    guard let secondLine = second.place else { return first }
    guard let firstLine = first.place else { return second }
    let goesByOrder = first.isAllowed == second.isAllowed || storage.model.effect == .priority
    return (goesByOrder ? firstLine <= secondLine : second.isAllowed) ? first : second
  }

  private func decision(_ outcome: Outcome) -> Decision {
    Decision(isAllowed: outcome.isAllowed, reason: outcome.place.map { .line(storage.rules[$0].line) } ?? .noLine)
  }

  /// Whether a line has one of ``Action/narrow``.
  package var hasNarrowActions: Bool { storage.hasNarrowActions }

  /// The names that were given with the texts.
  package var modelName: String { storage.modelName }
  package var policyName: String { storage.policyName }
  /// Warnings about lines that are accepted, but probably do not do what their author intends.
  package var warnings: [PolicyWarning] { storage.warnings }
  /// How many lines allow or deny, and how many give roles.
  package var ruleCount: Int { storage.rules.count }
  package var roleCount: Int { storage.links.count }

  var model: AccessModel { storage.model }
  var rules: [PolicyRule] { storage.rules }
  var links: [RoleLink] { storage.links }
  var denials: [Denials] { storage.denials }
}
