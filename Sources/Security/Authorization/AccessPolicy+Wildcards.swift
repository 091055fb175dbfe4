extension AccessPolicy {
  /// No line can hold this name, so only a pattern or the model can allow it anything.
  private static let stranger = Subject("\u{1}")

  /// Whether the model can allow something to a subject that no line names.
  package var mayAllowStrangers: Bool { mayAllow(Self.stranger) }

  /// Returns the decisions that allow a subject something because they allow it to everybody, each once.
  ///
  /// It asks about the log, and about each name in a line that begins with a pattern.
  package func wildcards(admitting subject: Subject) -> [Decision] {
    guard mayAllowStrangers else { return [] }
    let patterns = rules.filter { $0.isAllow && $0.fields.first?.contains("*") == true }
    var found: [Decision] = []
    for object in [Object.log] + patterns.flatMap(\.fields).map(Object.init(_:)) {
      for action in Action.known + Action.narrow {
        let decision = decide(subject: Self.stranger, object: object, action: action)
        guard decision.isAllowed, !found.contains(decision) else { continue }
        if decide(subject: subject, object: object, action: action).isAllowed { found.append(decision) }
      }
    }
    return found
  }
}
