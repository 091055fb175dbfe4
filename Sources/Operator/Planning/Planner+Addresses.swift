import KubernetesClient

extension Planner {
  /// Waits for the addresses that `spec.access.type` promises.
  func addresses(_ situation: Situation) -> [Step] {
    guard !situation.spec.isHibernated else { return [] }
    return situation.wanted.compactMap { ordinal in
      let name = Names.podService(situation.name, ordinal)
      let because: String
      switch situation.builder.accessType(ordinal) {
      case .loadBalancer:
        guard ClientAddress.loadBalancer(of: situation.observation[.service, name]) == nil else { return nil }
        because =
          "no load balancer has given it an address; in a cluster without load balancers, "
          + "set spec.access.type to NodePort or ClusterIP"
      case .nodePort:
        // A pod that is on no node yet says so itself.
        guard situation.pod(ordinal)?.isReady == true,
          situation.builder.inputs.addresses[situation.podName(ordinal)] == nil
        else {
          return nil
        }
        because = "it has no node port yet"
      case .clusterIP: return nil
      }
      return pending(.addressPending, ObjectReference(type: .service, name: name), because: because)
    }
  }
}
