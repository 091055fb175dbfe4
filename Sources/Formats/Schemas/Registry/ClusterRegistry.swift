import Basics

/// The registry that is built into a cluster. It is the only one that this module changes.
package struct ClusterRegistry: Sendable {
  package typealias Send =
    @Sendable (_ method: String, _ target: String, _ body: [UInt8]) async throws -> (status: Int, body: [UInt8])

  package struct Refusal: Error, CustomStringConvertible {
    /// HTTP's status.
    package let status: Int
    package let description: String
  }

  private let send: Send

  package init(send: @escaping Send) { self.send = send }

  package var reader: RegistryReader {
    RegistryReader { paths in
      var answers: [ExactJSON?] = []
      for path in paths { answers.append(try await find("GET", path)) }
      return answers
    }
  }

  package func register(_ schema: SchemaText, in subject: String) async throws -> RegisteredVersion {
    try await call("POST", "/subjects/\(subject.percentEncoded)/versions", schema.members)
    guard let version = try await version(of: schema, in: subject) else {
      throw SchemaError("the schema was deleted from '\(subject)' just after it was registered")
    }
    return version
  }

  /// Keeps the version's number, ID and GUID, which needs the mode IMPORT.
  func restore(_ version: RegisteredVersion) async throws {
    try await call("POST", "/subjects/\(version.subject.percentEncoded)/versions", version.members)
  }

  package func version(of schema: SchemaText, in subject: String) async throws -> RegisteredVersion? {
    try await find("POST", "/subjects/\(subject.percentEncoded)", schema.members).map(RegisteredVersion.init)
  }

  /// The reasons for which the subject's level refuses the schema.
  package func incompatibilities(of schema: SchemaText, in subject: String) async throws -> [String] {
    let target = "/compatibility/subjects/\(subject.percentEncoded)/versions?verbose=true"
    let answer = try await call("POST", target, schema.members)
    if answer["is_compatible"] == .bool(true) { return [] }
    let reasons = answer["messages"]?.elements?.compactMap(\.string) ?? []
    return reasons.isEmpty ? ["the registry gives no reason"] : reasons
  }

  /// - Parameter version: nil for all.
  package func hide(_ subject: String, version: Int?) async throws {
    try await call("DELETE", Self.path(subject, version))
  }

  /// Hides first, because the registry purges only what is hidden.
  package func purge(_ subject: String, version: Int?) async throws {
    let wasVisible = try await find("DELETE", Self.path(subject, version)) != nil
    do { try await call("DELETE", Self.path(subject, version) + "?permanent=true") } catch let refusal as Refusal
      where wasVisible
    {
      throw Refusal(status: refusal.status, description: "it is hidden now, but not deleted for good: \(refusal)")
    }
  }

  /// - Parameters:
  ///   - value: nil goes back to the default.
  ///   - subject: nil for the whole registry.
  package func set(_ setting: SubjectSetting, to value: String?, of subject: String?) async throws {
    let path = setting.path(of: subject)
    switch (setting, value) {
    case (_, nil): _ = try await find("DELETE", path)
    case (.level, let value?): try await call("PUT", path, [.init("compatibility", .string(value))])
    // Without force, only an empty registry takes the mode IMPORT.
    case (.mode, let value?): try await call("PUT", path + "?force=true", [.init("mode", .string(value))])
    }
  }

  private static func path(_ subject: String, _ version: Int?) -> String {
    "/subjects/\(subject.percentEncoded)" + (version.map { "/versions/\($0)" } ?? "")
  }

  private func find(_ method: String, _ target: String, _ body: [ExactJSON.Member]? = nil) async throws -> ExactJSON? {
    do { return try await call(method, target, body) } catch let refusal as Refusal where refusal.status == 404 {
      return nil
    }
  }

  @discardableResult
  private func call(_ method: String, _ target: String, _ body: [ExactJSON.Member]? = nil) async throws -> ExactJSON {
    let bytes = body.map { Array(ExactJSON.object($0).text.utf8) } ?? []
    let answer = try await send(method, target, bytes)
    if answer.status == 200 { return try ExactJSON(parsing: answer.body) }
    let message = (try? ExactJSON(parsing: answer.body))?["message"]?.string
    throw Refusal(
      status: answer.status, description: SchemaError(message ?? "the registry answered \(answer.status)").description)
  }
}

extension ClusterRegistry: RegistryTransport {
  /// The client of the cluster has its own timeout for each call.
  func lookUp<Value: Sendable>(
    within _: Duration, _ body: @escaping @Sendable (inout RegistryLookup) async throws -> Value
  ) async -> Result<Value, RegistryFailure> {
    var lookup = RegistryLookup { try await find("GET", $0) }
    do { return .success(try await body(&lookup)) } catch let failure as RegistryFailure {
      return .failure(failure)
    } catch  where error is Refusal || error is SchemaError {
      return .failure(RegistryFailure(schema: "\(error)"))
    } catch {
      let description = "the cluster's schema registry is unavailable: \(error)"
      return .failure(
        RegistryFailure(scope: .registry, reason: "the registry is unavailable", description: description))
    }
  }
}
