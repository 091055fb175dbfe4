import KubernetesClient

/// The handling of a Service's immutable fields.
extension Planner {
  /// The steps that make everything but the StatefulSet what it should be. The class of a load balancer stays as it was made: asked for
  /// another one, the API server would refuse all that has changed of the Service.
  func supportingObjects(_ contents: Assessment.Contents) -> [Step] {
    let observation = contents.situation.observation
    return contents.supporting.flatMap { desired -> [Step] in
      guard let observed = observation.objects[desired.reference], !observed.isBeingDeleted,
        [desired.object, observed].allSatisfy({ $0.spec["type"]?.string == "LoadBalancer" })
      else { return [apply(desired, observation)].compactMap { $0 } }
      let (wanted, made) = (desired.object.spec["loadBalancerClass"], observed.spec["loadBalancerClass"])
      var kept = desired
      kept.object.content["spec"]?["loadBalancerClass"] = made
      var steps = [apply(kept, observation)].compactMap { $0 }
      // Where none is asked for, the cluster may have chosen one.
      if let wanted, wanted != made {
        steps.append(
          refuse(
            .serviceImmutable, desired.reference,
            because:
              "its loadBalancerClass should be \(wanted.string ?? "") but is \(made?.string ?? "none"), and Kubernetes "
              + "does not allow changing it. Set it back, or delete the Service: it is recreated with another address"))
      }
      return steps
    }
  }
}
