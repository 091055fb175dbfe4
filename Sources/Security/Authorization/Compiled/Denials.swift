/// Denials, read so that each covers at least what its author can have meant, whatever the model's matcher and effect make of it.
///
/// A `*` stands for any text in subject, object and action, and the topic `log` goes by its own name. Permissions are never read in
/// this way.
struct Denials: Sendable {
  let model: AccessModel
  let rules: [PolicyRule]
  /// For each of `rules`, the place of its line among all of the policy.
  private let places: [Int]
  private let compiled: CompiledPolicy

  /// Empty for a policy without denials. Those with a pattern for subjects are kept apart, so that the index still finds the others.
  static func all(in policy: PolicyFile, model: AccessModel, file: String) throws(PolicyError) -> [Denials] {
    let reader = DenialReader(model: model, links: policy.links)
    var all: [Denials] = []
    for hasPattern in [false, true] {
      let lines = policy.rules.enumerated().filter { !$1.isAllow && (reader.subjects(of: $1) != nil) == hasPattern }
      guard !lines.isEmpty else { continue }
      let wide = model.forDenials(widening: hasPattern ? RequestField.allCases : [.object, .action])
      all.append(try Denials(wide, lines.map { ($0, reader.meanings(of: $1)) }, links: policy.links, file: file))
    }
    return all
  }

  private init(
    _ model: AccessModel, _ lines: [(place: Int, meanings: [PolicyRule])], links: [RoleLink], file: String
  ) throws(PolicyError) {
    self.model = model
    rules = lines.flatMap(\.meanings)
    places = lines.flatMap { line in line.meanings.map { _ in line.place } }
    compiled = try CompiledPolicy(model, rules: rules, links: links, file: file)
  }

  /// The place of the first line that denies the request.
  func first(_ subject: Subject, _ object: Object, _ action: Action) -> Int? {
    compiled.decide(subject, object.inDenials, action).place.map { places[$0] }
  }
}
