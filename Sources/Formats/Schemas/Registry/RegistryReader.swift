import Basics

/// Reads subjects and their versions from any registry, without parsing or caching schemas.
package struct RegistryReader: Sendable {
  package struct Versions: Sendable {
    /// These ascend, and include the hidden ones.
    package let all: [Int]
    package let visible: Set<Int>
  }

  /// This many requests share a connection and the sum of their timeouts.
  private static let pathsPerBatch = 16

  /// Gives an answer for each path, and nil for one that the registry does not have.
  let get: @Sendable (_ paths: [String]) async throws -> [ExactJSON?]

  package func subjects(withHidden: Bool) async throws -> [String] {
    try await get(["/subjects?deleted=\(withHidden)"])[0]?.asArray().map { try $0.asString() }.sorted() ?? []
  }

  package func versions(of subject: String) async throws -> Versions {
    let path = "/subjects/\(subject.percentEncoded)/versions"
    // In this order, a version that is registered between the two requests does not pass for a hidden one.
    let lists = try await get([path + "?deleted=true", path]).map { try $0?.asArray().compactMap(\.int) ?? [] }
    return Versions(all: lists[0].sorted(), visible: Set(lists[1]))
  }

  /// - Parameter number: nil for the latest that is not hidden.
  package func version(_ number: Int?, of subject: String) async throws -> RegisteredVersion? {
    try await get([Self.path(subject, number)])[0].map(RegisteredVersion.init)
  }

  func versions(_ numbers: [Int], of subject: String) async throws -> [RegisteredVersion] {
    var versions: [RegisteredVersion] = []
    for start in stride(from: 0, to: numbers.count, by: Self.pathsPerBatch) {
      let batch = numbers[start...].prefix(Self.pathsPerBatch)
      for (number, answer) in zip(batch, try await get(batch.map { Self.path(subject, $0) })) {
        guard let answer else {
          throw SchemaError("the registry lists version \(number) of '\(subject)', but lacks it")
        }
        versions.append(try RegisteredVersion(answer: answer))
      }
    }
    return versions
  }

  package func schema(id: Int) async throws -> SchemaText? {
    try await get(["/schemas/ids/\(id)"])[0].map(SchemaText.init(answer:))
  }

  /// Gives nil if the subject inherits the setting.
  package func own(_ setting: SubjectSetting, of subject: String) async throws -> String? {
    try await get([setting.path(of: subject)])[0]?[setting.answerField]?.string
  }

  /// Gives the level, and the names of the other settings that say more than this registry's defaults.
  ///
  /// - Parameter subject: nil for the whole registry.
  func configuration(of subject: String?) async throws -> (level: String?, others: [String]) {
    let answer = try await get([SubjectSetting.level.path(of: subject)])[0]
    let others = (answer?.members ?? []).filter {
      !$0.value.isUnset && $0.value != .string("STRICT")
        && ![SubjectSetting.level.answerField, "validateNewSchemas"].contains($0.name)
    }
    return (answer?[SubjectSetting.level.answerField]?.string, others.map(\.name))
  }

  package func global(_ setting: SubjectSetting) async throws -> String {
    guard let value = try await get([setting.path(of: nil)])[0]?[setting.answerField]?.string else {
      throw SchemaError("the registry's answer has no \(setting.answerField); check its URL")
    }
    return value
  }

  private static func path(_ subject: String, _ number: Int?) -> String {
    "/subjects/\(subject.percentEncoded)/versions/" + (number.map { "\($0)?deleted=true" } ?? "latest")
  }
}
