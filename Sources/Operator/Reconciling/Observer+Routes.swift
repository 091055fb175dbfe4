import KubernetesClient

extension Observer {
  /// Lists the routes of a log that has or wants some. They are not watched: the permission is optional, and Gateway API may be
  /// installed or upgraded at any time.
  func listRoutes(_ spec: ProgLogSpec, in observation: inout Observation) async throws(KubernetesError) {
    let recorded = RouteKind.recorded(in: observation.resource)
    for kind in RouteKind.allCases where kind == spec.externalKafka.route?.kind || recorded.contains(kind) {
      let support = try await list(kind, in: &observation)
      observation.routeSupport[kind] = support
    }
  }

  private func list(_ kind: RouteKind, in observation: inout Observation) async throws(KubernetesError) -> RouteSupport
  {
    let identity = observation.identity
    for type in kind.types {
      do {
        let routes = try await api.list(
          type, namespace: identity.namespace, labelSelector: "\(Names.instanceLabel)=\(identity.name)")
        for route in routes.items { observation[type, route.name] = route }
        return .served(type)
      } catch {
        if error.isForbidden { return .forbidden }
        guard error.isNotFound else { throw error }
      }
    }
    return .absent
  }
}
