import KubernetesClient

extension Planner {
  /// Routes that cannot be created, or that no proxy serves.
  func routes(_ situation: Situation) -> [Step] {
    guard let route = situation.spec.externalKafka.route else { return [] }
    let (kind, observation) = (route.kind, situation.observation)
    switch observation.routeSupport[kind] {
    case .absent:
      let remedy = kind == .tlsRoute ? "install Gateway API with TLSRoute, or use ingressClassName" : "use gateway"
      return [
        refuse(
          .routeUnsupported, progLog(situation),
          because: "spec.kafka.external needs the kind \(kind.rawValue), which this cluster does not have: \(remedy)")
      ]
    case .forbidden:
      return [
        refuse(
          .routeUnsupported, progLog(situation),
          because: "spec.kafka.external needs the kind \(kind.rawValue), which the operator has no permission for: "
            + "set \(kind.chartValue) to true in the operator's chart")
      ]
    case .served, nil:
      guard !situation.spec.isHibernated else { return [] }
      return situation.builder.routes().compactMap { desired in
        observation.objects[desired.reference].flatMap { acceptance(of: $0, desired.reference, route) }
      }
    }
  }

  private func acceptance(
    of object: KubernetesObject, _ reference: ObjectReference, _ route: ProgLogSpec.ExternalKafka.Route
  ) -> Step? {
    switch route {
    case .ingress(let className):
      guard ClientAddress.loadBalancer(of: object) == nil else { return nil }
      return pending(
        .routePending, reference,
        because: "no controller has given it an address; check that one serves the class \(className)")
    case .gateway(let name, _, _):
      // Entries of an earlier Gateway, or of an earlier spec, may stay for a while.
      let conditions = (object.status["parents"]?.array ?? [])
        .filter { $0[path: "parentRef", "name"]?.string == name }.flatMap { $0["conditions"]?.array ?? [] }
        .filter { ($0["observedGeneration"]?.integer ?? object.generation) == object.generation }
      if let failed = conditions.first(where: {
        ["Accepted", "ResolvedRefs"].contains($0["type"]?.string ?? "") && $0["status"] == "False"
      }) {
        let words = [failed["reason"], failed["message"]].compactMap { $0?.string }.joined(separator: ": ")
        return refuse(
          .routeNotAccepted, reference,
          because: "Gateway \(name) does not accept it (\(words)); it needs a TLS listener in mode Passthrough that "
            + "allows this host name and namespace")
      }
      guard !conditions.contains(where: { $0["type"] == "Accepted" && $0["status"] == "True" }) else { return nil }
      return pending(
        .routePending, reference,
        because: "Gateway \(name) has not accepted it yet; check that the Gateway exists and its controller runs")
    }
  }

  /// See ``RouteKind/recorded(in:)``.
  func describeRoutes(_ situation: Situation, in status: inout LogStatus) {
    let observation = situation.observation
    let kinds = RouteKind.allCases.filter { kind in
      guard let type = observation.routeSupport[kind]?.type else {
        return observation.routeSupport[kind] == .forbidden
          && RouteKind.recorded(in: observation.resource).contains(kind)
      }
      return kind == situation.spec.externalKafka.route?.kind
        || observation.all(type).contains { $0.controllerUID == observation.identity.uid }
    }
    status.routeKinds = kinds.isEmpty ? nil : kinds
  }
}
