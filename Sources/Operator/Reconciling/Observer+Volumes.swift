import KubernetesClient

extension Observer {
  /// A sample of nodes is large, but here a pod or a claim depends on it. In seconds.
  private static let placesLifetime: Int64 = 10

  /// The volumes that are kept for any log, or nil if the operator may not list volumes.
  func allKeptVolumes() async throws(KubernetesError) -> [KeptVolume]? {
    do throws(KubernetesError) {
      let volumes = try await api.list(.persistentVolume, namespace: nil, labelSelector: KeptVolume.label).items
      return volumes.map { KeptVolume(volume: $0) }
    } catch {
      guard error.isForbidden else { throw error }
      return nil
    }
  }

  /// Reads the volumes of servers that may have to move, and the places that they could move to.
  func readVolumes(
    _ outline: Situation, _ planner: Planner, in observation: inout Observation
  ) async throws(KubernetesError) {
    var situation: Situation { Situation(builder: outline.builder, observation: observation, cluster: outline.cluster) }
    let located = situation
    let moving = outline.ordinals.filter {
      located.mayLoseClaim($0) || planner.mayStop($0, located) && located.mayNotReturn($0)
    }
    if !moving.isEmpty || observation.memory.mayKeepVolumes {
      let kept = try await allKeptVolumes()
      let resource = observation.resource
      observation.volumeAccess = kept == nil ? .denied : .granted
      observation.keptVolumes = (kept ?? []).filter { $0.logUID == resource.uid || $0.log == resource.key }.map(
        \.volume)
    }
    let colocated = located.avoidableColocation
    try await lookUp((colocated?.ordinals ?? []).compactMap(outline.volumeReference), in: &observation)
    let maySpread = colocated.flatMap(situation.serverToMove) != nil
    if maySpread {
      // A drain may have begun since the nodes were read.
      for name in outline.voting.compactMap(located.nodeName) {
        observation.nodes[name] = try await nodeCache.nodes(
          .named(name), lifetime: NodeCache.urgentLifetime, at: observation.time, from: api
        ).first
      }
    }
    // Whether volumes shrink, and so are tried, depends on answers that the servers have not given yet.
    let triesVolume =
      planner.needsVolumeTrial(located)
      || observation.all(.persistentVolumeClaim).contains { $0.isVolumeTrial && !planner.isBound($0) }
    guard !moving.isEmpty || !observation.keptVolumes.isEmpty || maySpread || triesVolume else { return }
    let time = observation.time
    var fresh: [NodeState] = []
    let pods = outline.ordinals.map(outline.nextPod) + moving.filter(located.mayNotReturn).map(located.presentPod)
    for selector in Set(pods.map(\.nodeSelector)) {
      let terms = selector.map { "\($0.key)=\($0.value)" }.sorted()
      let sample = NodeCache.Query.sample(labelSelector: terms.isEmpty ? nil : terms.joined(separator: ","))
      fresh += try await nodeCache.nodes(sample, lifetime: Self.placesLifetime, at: time, from: api)
    }
    let names = Set(fresh.map(\.name))
    observation.otherNodes = fresh + observation.otherNodes.filter { !names.contains($0.name) }
    for name in situation.keptVolumes.compactMap(\.home?.node) where !names.contains(name) {
      observation.otherNodes += try await nodeCache.nodes(.named(name), at: time, from: api)
    }
    guard observation.volumeAccess == .granted else { return }
    try await lookUp(
      moving.compactMap(outline.volumeReference) + moving.compactMap(outline.nextClass), in: &observation)
    guard moving.contains(where: situation.needsStaticVolume) else { return }
    observation.freeVolumes = try await freeVolumes.all(at: time, from: api)
  }
}
