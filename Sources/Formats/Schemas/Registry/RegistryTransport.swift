/// Carries lookups to a registry: over HTTP, or through a client of the cluster.
protocol RegistryTransport: Sendable {
  func lookUp<Value: Sendable>(
    within timeout: Duration, _ body: @escaping @Sendable (inout RegistryLookup) async throws -> Value
  ) async -> Result<Value, RegistryFailure>
}
