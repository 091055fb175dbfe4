import KubernetesClient

extension Situation {
  /// The reason why clients cannot use the registry, as a predicate of the log; nil if they can.
  var registryAbsence: String? {
    guard spec.hasSchemaRegistry else { return "does not set spec.schemaRegistry" }
    return observation.pods.allSatisfy(Self.hasRegistryPort)
      ? nil : "has yet to restart servers for its schema registry"
  }

  private static func hasRegistryPort(_ pod: KubernetesObject) -> Bool {
    let server = pod.spec["containers"]?.array?.first { $0["name"]?.string == Names.container }
    return server?["ports"]?.array?.contains { $0["name"]?.string == Port.registry.rawValue } ?? false
  }
}
