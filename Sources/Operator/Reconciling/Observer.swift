import KubernetesClient
import ProgLogClient

/// Looks at one ProgLog: its objects in the caches, what is in no cache by asking, and its servers.
struct Observer: Sendable {
  let api: any KubernetesAPI
  let view: ObjectCache
  let members: any MemberClient
  let adminCertificates: AdminCertificates
  let capabilities: @Sendable () -> Capabilities
  /// Seconds since 1970.
  let time: @Sendable () -> Int64
  let nodeCache = NodeCache()
  let freeVolumes = FreeVolumeCache()

  /// Absence in a cache means little: the object may lack our labels, or be newer than the cache. Before we create
  /// something we ask.
  func observe(
    _ resource: KubernetesObject, _ planner: Planner, _ refusals: Refusals, _ memory: ReplacementMemory
  ) async throws(KubernetesError) -> Assessment {
    var observation = Observation(resource: resource)
    observation.time = time()
    observation.memory = memory
    observation.capabilities = capabilities()
    observation.refusals = refusals.standing(at: observation.time)
    for type in view.stores.keys where type != .progLog {
      for child in view.children(type, of: observation.identity)
      where child.namespace == resource.namespace || ResourceType.foreign.contains(type) {
        observation.objects[observation.identity.reference(to: child, type)] = child
      }
    }
    // As long as nobody was asked, enough to know what is to be asked for.
    guard let outline = try? planner.situation(observation) else { return planner.assess(observation) }
    try await lookUp(planner.foreign(outline) + unwatched(observation), in: &observation)
    try await lookUp(planner.outsideReferences(outline), in: &observation)
    try await listRoutes(outline.spec, in: &observation)
    if outline.spec.tls.issuer != nil {
      let support = try await list([.certificate], in: &observation)
      observation.certificateSupport = support
    }
    try await readNodes(outline, planner, in: &observation)
    try await readVolumes(outline, planner, in: &observation)
    try await readWarnings(in: &observation)
    observation.record(await ask(observation, credentials(outline.builder, observation)))
    let assessment = planner.assess(observation)
    guard let valid = assessment.valid, try await lookUp(planner.needed(valid), in: &observation) else {
      return assessment
    }
    return planner.assess(observation)
  }

  /// Looks at the StatefulSet and the claims as they are now. A server is not stopped by what caches show of them: with a claim that was
  /// just deleted its volume would go.
  func confirm(_ observation: inout Observation) async throws(KubernetesError) {
    let identity = observation.identity
    let selector = "\(Names.instanceLabel)=\(identity.name)"
    let claims = try await api.list(.persistentVolumeClaim, namespace: identity.namespace, labelSelector: selector)
    for claim in claims.items { observation[.persistentVolumeClaim, claim.name] = claim }
    // A pod that the caches do not know yet may hold such a claim. The others keep their cached state, to match their servers' reports.
    let pods = try await api.list(.pod, namespace: identity.namespace, labelSelector: selector)
    for pod in pods.items where observation[.pod, pod.name] == nil { observation[.pod, pod.name] = pod }
    let statefulSet = Names.statefulSet(identity.name)
    observation[.statefulSet, statefulSet] = try await api.get(.statefulSet, identity.key(statefulSet))
  }

  /// Why Kubernetes would make no pod of that template, or else of the StatefulSet's; nil when it would.
  /// - Throws: if the namespace is being deleted, which is no fault of the template.
  func tryPod(_ ordinal: Int, template: JSONValue?, _ observation: Observation) async throws(KubernetesError) -> String?
  {
    guard let statefulSet = observation.statefulSet else { return nil }
    do {
      try await api.tryCreate(PodTrial.pod(ordinal, of: statefulSet, template: template), as: .pod)
      return nil
    } catch {
      if error.isNamespaceTerminating { throw error }
      return PodTrial.refusal(error, replacing: observation.pod(ordinal))
    }
  }

  /// Where to reach the server in a pod.
  func endpoint(ofPod name: String, _ situation: Situation) throws(MemberError) -> MemberEndpoint {
    let observation = situation.observation
    guard let pod = observation[.pod, name],
      var endpoint = endpoint(pod, observation, credentials(situation.builder, observation))
    else {
      throw MemberError(description: "pod \(name) is no longer running", mayPass: true)
    }
    endpoint.clusterID = observation.answers[name]?.report?.clusterID
    return endpoint
  }

  /// A kubelet has usually started a pod by then. In seconds.
  private static let usualStart: Int64 = 5

  /// Only events tell why a kubelet cannot mount a volume or set up a pod's network.
  private func readWarnings(in observation: inout Observation) async throws(KubernetesError) {
    for pod in observation.pods where pod.nodeName != nil && pod.status["phase"] == "Pending" && !pod.isBeingDeleted {
      guard pod.creationSeconds.map({ observation.time - $0 >= Self.usualStart }) ?? true,
        pod.condition("PodReadyToStartContainers")?["status"] != "True"
      else { continue }
      do throws(KubernetesError) {
        let warnings = try await api.warnings(about: pod).filter { $0.content["reason"] != "FailedScheduling" }
        observation.podWarnings[pod.name] = warnings.compactMap { $0.content["message"]?.string }
      } catch {
        guard error.isForbidden else { throw error }
      }
    }
  }

  /// The disruption budget, when the API server serves it in another version than it did as our informers were made.
  private func unwatched(_ observation: Observation) -> [ObjectReference] {
    guard let type = observation.capabilities.disruptionBudget, view.stores[type] == nil else { return [] }
    return [ObjectReference(type: type, name: Names.disruptionBudget(observation.resource.name))]
  }

  /// - Returns: whether something was found that was not known.
  @discardableResult
  func lookUp(
    _ references: [ObjectReference], in observation: inout Observation
  ) async throws(KubernetesError) -> Bool {
    var isNew = false
    for reference in references where observation.objects[reference] == nil {
      let key =
        reference.type.isNamespaced
        ? observation.identity.key(reference) : ObjectKey(namespace: "", name: reference.name)
      do {
        guard let found = try await api.get(reference.type, key) else {
          observation.absent.insert(reference)
          continue
        }
        observation.absent.remove(reference)
        observation.objects[reference] = found
        isNew = true
      } catch  where error.isForbidden && (!reference.type.isNamespaced || reference.type == .podMonitor) {
        // The permission for PodMonitors is optional, also where the cluster has the kind.
        // With rights in single namespaces nothing of the whole cluster can be read; the API server decides then.
      }
    }
    return isNew
  }

  /// All pods at once: one that does not answer costs its time-out once.
  private func ask(
    _ observation: Observation, _ credentials: MemberEndpoint.Credentials
  ) async -> [String: MemberAnswer] {
    await withTaskGroup(of: (String, MemberAnswer).self) { group in
      for pod in observation.pods {
        guard let endpoint = endpoint(pod, observation, credentials) else { continue }
        group.addTask { (endpoint.pod, await self.members.report(of: endpoint)) }
      }
      var answers: [String: MemberAnswer] = [:]
      for await (pod, answer) in group { answers[pod] = answer }
      return answers
    }
  }

  private func credentials(_ builder: ObjectBuilder, _ observation: Observation) -> MemberEndpoint.Credentials {
    do {
      return try adminCertificates.credentials(builder, observation).map { .tls($0) } ?? .plaintext
    } catch {
      return .missing("\(error)")
    }
  }

  /// Nil for a pod that runs nothing which could answer.
  private func endpoint(
    _ pod: KubernetesObject, _ observation: Observation, _ credentials: MemberEndpoint.Credentials
  ) -> MemberEndpoint? {
    guard let ip = pod.status["podIP"]?.string, pod.status["phase"]?.string == "Running",
      let ordinal = Names.ordinal(pod.name, of: observation.resource.name)
    else { return nil }
    return MemberEndpoint(
      pod: pod.name, ip: ip,
      serverName: Names.memberHost(observation.resource.name, ordinal, in: pod.namespace),
      credentials: credentials)
  }
}

extension Step.MembershipChange {
  /// The pod that is asked.
  var pod: String {
    switch self {
    case .bootstrap(let pod, _), .add(_, _, let pod), .promote(_, let pod), .remove(_, let pod),
      .transferLeadership(_, let pod), .recover(let pod, _), .raiseVersion(_, _, let pod), .setHold(_, let pod),
      .endHold(_, let pod), .overrideFiles(_, let pod):
      pod
    }
  }
}
