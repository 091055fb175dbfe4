import Synchronization

/// A client of a schema registry. It only reads, connects when it is first asked, and needs no shutdown.
package final class SchemaRegistry: Sendable {
  /// Nobody waits for a retry, so it gets several timeouts, and a slow registry delivers in the end.
  private static let timeoutsPerRetry = 6

  /// Nobody has asked for this registry, so bytes that name no schema of it are plain.
  package let isImplied: Bool
  private let endpoint: any RegistryTransport
  private let timeout: Duration
  private let onProblem: @Sendable (String) -> Void
  private let cache = Mutex(RegistryCache())

  /// - Parameter onProblem: hears once, with the remedy, that the registry is slow, away or refuses.
  package init(_ settings: RegistrySettings, onProblem: @escaping @Sendable (String) -> Void = { _ in }) throws {
    endpoint = try RegistryEndpoint(settings)
    timeout = settings.timeout
    isImplied = false
    self.onProblem = onProblem
  }

  /// - Parameter timeout: that of the cluster's client.
  package init(
    _ cluster: ClusterRegistry, timeout: Duration, isImplied: Bool,
    onProblem: @escaping @Sendable (String) -> Void = { _ in }
  ) {
    endpoint = cluster
    self.timeout = timeout
    self.isImplied = isImplied
    self.onProblem = onProblem
  }

  package var reader: RegistryReader {
    RegistryReader { [endpoint, timeout] paths in
      try await endpoint.lookUp(within: timeout * paths.count) { lookup in
        var answers: [ExactJSON?] = []
        for path in paths { answers.append(try await lookup.get(path)) }
        return answers
      }.get()
    }
  }

  /// The message of `onProblem`, until the registry answers again.
  package var problem: String? { cache.withLock { $0.problem?.description } }

  package func subjects() async throws -> [String] {
    try await ask { try await $0.get("/subjects")?.asArray().compactMap(\.string).sorted() ?? [] }
  }

  /// Never cached, because the latest version changes.
  func schema(subject: String, version: Int?) async throws -> (id: Int32, schema: Schema) {
    try await ask { try await $0.schema(subject: subject, version: version) }
  }

  func schema(for request: SchemaRequest) async throws(RegistryFailure) -> Schema {
    switch cache.withLock({ $0.step(for: request, at: .now) }) {
    case .use(let schema): return schema
    case .fetch: return try await fetch(request, within: timeout).get()
    case .fail(let failure): throw failure
    case .failAndRetry(let failure):
      // Unstructured, so that records keep flowing. There is one at a time, and its timeout ends it.
      Task {
        _ = await fetch(request, within: timeout * Self.timeoutsPerRetry)
        cache.withLock { $0.endRetry() }
      }
      throw failure
    }
  }

  private func fetch(_ request: SchemaRequest, within limit: Duration) async -> Result<Schema, RegistryFailure> {
    let result = await lookUp(within: limit) { (schema: try await $0.schema(for: request), bytes: $0.bytes) }
    if !Task.isCancelled { cache.withLock { $0.store(result, for: request, at: .now) } }
    return result.map(\.schema)
  }

  private func ask<Value: Sendable>(
    _ body: @escaping @Sendable (inout RegistryLookup) async throws -> Value
  ) async throws -> Value {
    if let outage = cache.withLock({ $0.outage(at: .now) }) { throw SchemaError(outage.description) }
    return try await lookUp(within: timeout, body).mapError { SchemaError($0.description) }.get()
  }

  private func lookUp<Value: Sendable>(
    within limit: Duration, _ body: @escaping @Sendable (inout RegistryLookup) async throws -> Value
  ) async -> Result<Value, RegistryFailure> {
    let start = ContinuousClock.now
    let result = await endpoint.lookUp(within: limit, body)
    if Task.isCancelled { return .failure(RegistryFailure(schema: "the lookup was cancelled")) }
    let failure: RegistryFailure? = if case .failure(let failure) = result { failure } else { nil }
    if let message = cache.withLock({ $0.note(failure, wasSlow: .now - start > timeout, at: .now) }) {
      onProblem(message)
    }
    return result
  }
}
