/// The subjects to which a policy may allow something.
struct NamedSubjects: Sendable {
  /// nil: the model can allow a subject that no line names.
  private let subjects: Set<Subject>?

  init(model: AccessModel, rules: [PolicyRule], links: [RoleLink]) {
    var names = links.map(\.member)
    for alternative in model.matcher.alternatives {
      let comparisons = alternative.conjuncts.lazy.compactMap { Self.operands(comparedWithSubjectIn: $0, of: model) }
      guard model.effect != .denyOverride, let operands = comparisons.first else {
        subjects = nil
        return
      }
      for operand in operands {
        switch operand {
        case .policy(let field): names += rules.filter(\.isAllow).map { $0.fields[field] }
        case .literal(let name): names.append(name)
        case .request: break
        }
      }
    }
    subjects = Set(names.map(Subject.init))
  }

  func contains(_ subject: Subject) -> Bool { subjects?.contains(subject) ?? true }

  /// The values of which the subject has to be one, or have one as a role; nil: the condition holds for other subjects too.
  private static func operands(comparedWithSubjectIn condition: Condition, of model: AccessModel) -> [Operand]? {
    guard case .test(let number) = condition else { return nil }
    return switch model.tests[number].kind {
    case .equal(.request, .request), .role(_, .request): nil
    case .equal(.request(.subject), let other), .equal(let other, .request(.subject)): [other]
    case .role(.request(.subject), let role): [role]
    case .member(.request(.subject), let list): list
    default: nil
    }
  }
}
