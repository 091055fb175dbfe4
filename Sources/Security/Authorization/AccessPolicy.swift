/// A model and a policy of casbin's kind, compiled. It does not change: a new policy is a new value.
package struct AccessPolicy: Sendable {
  /// One reference, so that a check costs no more than that to take hold of the policy.
  private final class Storage: Sendable {
    let model: AccessModel
    let rules: [PolicyRule]
    let links: [RoleLink]
    let compiled: CompiledPolicy
    let modelName: String
    let policyName: String
    let warnings: [PolicyWarning]
    let hasNarrowActions: Bool
    let hasMonitorAction: Bool
    let namedSubjects: NamedSubjects

    init(
      model: AccessModel, modelName: String, policy: SourceFile, checksEffects: Bool
    ) throws(PolicyError) {
      let file = try PolicyFile(policy, model: model)
      rules = file.rules
      links = file.links
      hasNarrowActions = file.rules.contains { $0.fields.contains { Action.narrow.contains(Action($0)) } }
      hasMonitorAction = file.rules.contains { $0.fields.contains(Action.monitor.text) }
      namedSubjects = NamedSubjects(model: model, rules: file.rules, links: file.links)
      let effects = EffectCheck(model: model, policyName: policy.name, rules: file.rules, links: file.links)
      warnings = model.warnings.all + file.warnings.all + (checksEffects ? try effects.warnings() : [])
      compiled = try CompiledPolicy(model, file, file: policy.name)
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

  /// - Parameter checksEffects: whether lines are held against what the server asks; else they may be about anything.
  init(
    model: AccessModel, modelName: String, policy: SourceFile, checksEffects: Bool = false
  ) throws(PolicyError) {
    storage = try Storage(model: model, modelName: modelName, policy: policy, checksEffects: checksEffects)
  }

  /// Whether the subject may do the action to the object. What no line and no part of the model allows is denied.
  /// Takes less than a microsecond where the matcher compares by `==` or `g`, and no memory.
  package func decide(subject: Subject, object: Object, action: Action) -> Decision {
    decision(storage.compiled.decide(subject, object, action))
  }

  /// The same for one kind of object: lines with the action and lines with its narrower one count alike. A policy without
  /// narrower actions is asked about the action alone, so it means what it means to casbin.
  package func decide(subject: Subject, object: Object, action: Action, kind: ObjectKind) -> Decision {
    let broad = storage.compiled.decide(subject, object, action)
    guard storage.hasNarrowActions, let narrowAction = action.narrowed(to: kind) else { return decision(broad) }
    let narrow = storage.compiled.decide(subject, object, narrowAction)
    guard let narrowLine = narrow.place else { return decision(broad) }
    guard let broadLine = broad.place else { return decision(narrow) }
    if broad.isAllowed == narrow.isAllowed { return decision(broadLine <= narrowLine ? broad : narrow) }
    let (allow, deny) = broad.isAllowed ? (broadLine, narrowLine) : (narrowLine, broadLine)
    return decision(storage.model.effect.decide(firstAllow: allow, firstDeny: deny))
  }

  /// Whether a line allows `monitor` on the object or on `*`, and none denies it. A policy that does not use this action allows it to
  /// nobody, so that its wildcards mean what they meant before there was one.
  package func letsMonitor(_ subject: Subject, _ object: Object) -> Bool {
    guard storage.hasMonitorAction else { return false }
    let own = storage.compiled.decide(subject, object, .monitor)
    let decisive = own.place == nil ? storage.compiled.decide(subject, .log, .monitor) : own
    return decisive.isAllowed && decisive.place != nil
  }

  /// Whether a line gives `admin` on `*` to this subject by its name or by a role. A pattern or a model that allows everybody does not
  /// count.
  package func namesAsAdministrator(_ subject: Subject) -> Bool {
    let outcome = storage.compiled.decide(subject, .log, .admin)
    guard outcome.isAllowed, let line = outcome.place else { return false }
    return storage.rules[line].fields.contains { Subject($0) == subject }
      || storage.links.contains { Subject($0.member) == subject }
  }

  /// False if the policy certainly allows the subject nothing.
  package func mayAllow(_ subject: Subject) -> Bool { storage.namedSubjects.contains(subject) }

  private func decision(_ outcome: (isAllowed: Bool, place: Int?)) -> Decision {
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
}
