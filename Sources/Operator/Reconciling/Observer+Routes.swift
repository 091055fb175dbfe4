import KubernetesClient

extension Observer {
  /// Lists the routes of a log that has or wants some. They are not watched: the permission is optional, and Gateway API may be
  /// installed or upgraded at any time.
  func listRoutes(_ spec: ProgLogSpec, in observation: inout Observation) async throws(KubernetesError) {
    let recorded = RouteKind.recorded(in: observation.resource)
    for kind in RouteKind.allCases where kind == spec.externalKafka.route?.kind || recorded.contains(kind) {
      let support = try await list(kind.types, in: &observation)
      observation.routeSupport[kind] = support
    }
  }

  /// Lists the log's objects in the first of these versions of a kind that the API server has.
  func list(_ versions: [ResourceType], in observation: inout Observation) async throws(KubernetesError) -> KindSupport
  {
    let identity = observation.identity
    for type in versions {
      do {
        let objects = try await api.list(
          type, namespace: identity.namespace, labelSelector: "\(Names.instanceLabel)=\(identity.name)")
        for object in objects.items { observation[type, object.name] = object }
        return .served(type)
      } catch {
        if error.isForbidden { return .forbidden }
        guard error.isNotFound else { throw error }
      }
    }
    return .absent
  }
}
