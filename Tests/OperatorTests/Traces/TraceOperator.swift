import KubernetesClient

@testable import Operator

/// The operator's own half of a trace: caches that lag, what it has done since, and passes as `Reconciler` makes them.
struct TraceOperator {
  static let types: [ResourceType] = [.progLog, .statefulSet, .pod, .persistentVolumeClaim]
  static let teamTypes: [ResourceType] = [.progLogTopic, .progLogUser]
  /// The ages that stale caches of teams' resources are drawn from, in seconds. Most outlast the grace period of a deletion.
  private static let teamCacheAges: [Int64] = [0, 2, 60, 60, 60, 60, 60, 60]

  let planner = Planner(defaults: OperatorDefaults(image: "logd:1"))
  let view: ObjectCache
  let mistake: TraceMistake?
  /// Nil: no other sees the log.
  let installation: Installation?
  private(set) var isServing = true
  private var sighting: LeaseSighting?
  private let readSpec = TraceSpecReader()
  private let build = TraceMemo<StatefulSetInputs, DesiredObject>(\.desired)
  /// Which moment each cache shows, and what version of its objects.
  private var shown: [ResourceType: (moment: Int64, version: Int64)] = [:]
  /// The steps that the last pass left to do.
  var left: [Step] = []
  private(set) var teams = TeamsState.unknown
  var state: LogState
  /// Nil: no other log waits for the change that this one gets.
  var neighbour: TraceNeighbour?
  /// The number of steps after which it is killed.
  var stepsToLive = Int.max

  /// It lists everything as it is.
  init(_ world: TraceWorld, mistake: TraceMistake?, installation: Installation? = nil) {
    let types = Self.types + (world.teams == nil ? [] : Self.teamTypes + [.progLogQueue])
    let stores = types.map { ($0, [ObjectStore(indexers: ObjectCache.indexers)]) }
    view = ObjectCache(stores: Dictionary(uniqueKeysWithValues: stores), expectations: Expectations())
    self.mistake = mistake
    self.installation = installation
    state = LogState(uid: TraceTeams.log(world.progLog).uid)
    for type in types { show(TraceHistory.Moment(world), type, at: world.time) }
  }

  private mutating func show(_ then: TraceHistory.Moment, _ type: ResourceType, at moment: Int64) {
    let version = then.versions[type] ?? 0
    defer { shown[type] = (moment, version) }
    guard shown[type]?.version != version else { return }
    let selected = (then.objects[type] ?? [:]).values.filter {
      type == .progLog || type == .progLogQueue || Self.teamTypes.contains(type)
        || $0.labels[Names.managedByLabel] == Names.fieldManager
    }
    for change in view.stores[type]?.first?.replace(with: selected) ?? [] { view.expectations.saw(change, of: type) }
  }

  /// Caches move on, never back.
  mutating func sync(_ history: TraceHistory, _ world: inout TraceWorld, _ faults: TraceFaults?) {
    for type in Self.types {
      var age: Int64 = 0
      if let faults, faults.has(.staleCaches), world.chance(70) {
        age = Int64.random(in: 0...faults.staleness, using: &world.random)
      }
      show(type, age: age, history, world)
    }
    guard world.teams != nil else { return }
    for type in Self.teamTypes {
      var age: Int64 = 0
      if let faults, faults.has(.staleCaches) { age = world.teams?.pick(Self.teamCacheAges) ?? 0 }
      show(type, age: age, history, world)
    }
    let age = faults?.has(.staleCaches) == true ? world.queues?.pick(Self.teamCacheAges) : nil
    show(.progLogQueue, age: age ?? 0, history, world)
  }

  private mutating func show(_ type: ResourceType, age: Int64, _ history: TraceHistory, _ world: TraceWorld) {
    let moment = max(shown[type]?.moment ?? 0, world.time - age)
    show(history[moment] ?? TraceHistory.Moment(world), type, at: moment)
  }

  // MARK: A pass

  /// False: it was killed.
  mutating func pass(_ world: inout TraceWorld, _ faults: TraceFaults?) -> Bool {
    guard let seen = view.object(.progLog, TraceWorld.identity) else { return true }
    let taken = take(seen, &world)
    isServing = taken != nil
    guard let resource = taken else { return true }
    let uid = TraceTeams.log(resource).uid
    if state.uid != uid { state = LogState(uid: uid) }
    state.refusals.expire(at: world.time)
    guard var (steps, situation) = plan(resource, world) else { return true }
    if !resource.isPaused { world.fallback = fallback(of: situation) }
    let executable = steps.filter(\.isExecutable)
    let disturbances = world.disturbances
    let disruptive = executable.filter(\.isDisruptive)
    if disruptive.count > 1 { world.violate("several at a time: \(disruptive.map(\.title))") }
    var refused: [Step] = []
    steps: for step in executable where !refused.contains(where: step.needs) {
      if let faults, faults.has(.eventsWithinAPass), world.chance(faults.percent) { faults.strike(&world) }
      if let faults, faults.has(.restartedOperator), world.chance(2) { return false }
      if let installation { world.act(installation) }
      let request = TraceRequest(step: step, resource: situation.observation.resource, disturbances: disturbances)
      switch send(request, &world, faults) {
      case .done: state.refusals.succeeded(step.action)
      case .refusedForGood:
        state.refusals.refused(step.action, "500", at: world.time)
        refused.append(step)
        continue
      case .failed: break steps
      }
      stepsToLive -= 1
      if stepsToLive == 0 { return false }
    }
    if !executable.isEmpty, let next = plan(resource, world) { (steps, situation) = next }
    state.replacements = situation.replacementMemory
    left = steps.filter { $0.reason != .quorumColocated }
    if faults?.has(.staleCaches) != true, executable.isEmpty, !resource.isPaused {
      world.check(planner.degraded(steps, situation))
    }
    if let faults, faults.has(.restartedOperator), world.chance(2) { return false }
    writeStatus(resource, situation, steps, &world, faults)
    teams = serveTopics(situation, &world, faults)
    if serveQueues(situation, &world, faults) { teams = .busy }
    return true
  }

  /// The result of a request, as reported to the operator.
  private enum Outcome { case done, failed, refusedForGood }

  /// The ProgLog, marked as ours; nil when another installation serves it. As `Reconciler` does it.
  private mutating func take(_ resource: KubernetesObject, _ world: inout TraceWorld) -> KubernetesObject? {
    guard let installation else { return resource }
    let holder = Installation(serving: resource)
    var whyAlive: String?
    if let holder, holder != installation, mistake != .servesWhatIsAnothers {
      let now = Self.start + .seconds(world.time)
      let sighting = LeaseSighting(world.lease(of: holder), after: self.sighting, at: now)
      self.sighting = sighting
      whyAlive = sighting.whyAlive(at: now)
    }
    switch Custody(heldBy: holder, for: installation, whyAlive: whyAlive) {
    case .ours: return resource
    case .others: return nil
    case .free:
      guard world.progLog.resourceVersion == resource.resourceVersion else { return nil }
      let status = resource.status.setting(Installation.statusField, .string("\(installation)"))
      world.edit(.progLog, TraceWorld.name) { $0["status"] = status }
      world.tell("\(installation) takes the log")
      view.expectations.wrote(world.progLog, as: .progLog)
      return world.progLog
    }
  }

  private static let readerSet = KubernetesObject(["metadata": ["name": "log-reader-set", "uid": "uid-of-readers"]])
  /// A denial as Kyverno sends it, without a code of its own.
  private static let denial = KubernetesError.status(
    APIStatus(code: 400, reason: "", message: #"admission webhook "policy.example.com" denied the request: no"#))
  private static let start = ContinuousClock.now

  private func send(_ request: TraceRequest, _ world: inout TraceWorld, _ faults: TraceFaults?) -> Outcome {
    if let faults {
      if faults.has(.lostRequests), world.chance(faults.percent) { return .failed }
      if faults.has(.lateRequests), world.chance(faults.percent) {
        var late = request
        late.isLate = true
        world.delayed.append((world.time + Int64.random(in: 1...3, using: &world.random), late))
        return .failed
      }
    }
    let answer = world.carryOut(request)
    if let faults {
      if faults.has(.doubledRequests), world.chance(faults.percent) {
        var again = request
        again.isLate = true
        _ = world.carryOut(again)
      }
      if faults.has(.lostAnswers), world.chance(faults.percent) { return .failed }
    }
    switch answer {
    case .stored(var object, let type):
      if case .change(let desired) = request.step.action, mistake != .leavesForeignKeys,
        let removals = desired.removals(from: object)
      {
        object = world.put(type, object.name, object.content.patched(with: ["spec": removals]))
      }
      if case .change(let desired) = request.step.action, let acceptance = desired.acceptance(of: object) {
        object = world.put(type, object.name, object.content.patched(with: acceptance))
      }
      view.expectations.wrote(object, as: type)
    case .deleted(let type, let key, let uid): view.expectations.deleted(type, key, uid: uid)
    case .done: break
    case .refused: return .failed
    case .refusedForGood: return .refusedForGood
    }
    return .done
  }

  private func observe(_ resource: KubernetesObject, _ world: TraceWorld) -> Observation {
    var observation = Observation(resource: resource)
    observation.time = world.time
    observation.refusals = state.refusals.standing(at: world.time)
    for type in Self.types where type != .progLog {
      for child in view.children(type, of: observation.identity) { observation[type, child.name] = child }
    }
    for user in world.teams == nil ? [] : view.children(.progLogUser, of: resource.key) {
      observation.objects[observation.identity.reference(to: user, .progLogUser)] = user
    }
    if let name = resource.spec[path: "storage", "storageClassName"]?.string {
      let reference = ObjectReference(type: .storageClass, name: name)
      if name == TraceWorld.missingClass {
        observation.absent.insert(reference)
      } else {
        observation.objects[reference] = KubernetesObject(["allowVolumeExpansion": true])
      }
    }
    for pod in observation.pods where pod.status["phase"]?.string == "Running" {
      observation.record([pod.name: world.answer(of: pod)])
    }
    observation.otherNodes = world.nodes.map { $0.state(at: world.time) }
    for node in observation.otherNodes { observation.nodes[node.name] = node }
    observation.memory = state.replacements
    observation[.configMap, Names.configMap(TraceWorld.name)] = world.configMap
    observation[.service, Self.readerSet.name] = Self.readerSet
    world.showVolumes(in: &observation)
    // An object missing from the cache is fetched before it is created.
    if observation.statefulSet == nil { observation[.statefulSet, TraceWorld.name] = world.statefulSet }
    return observation
  }

  private mutating func plan(_ resource: KubernetesObject, _ world: TraceWorld) -> ([Step], Situation)? {
    var observation = observe(resource, world)
    if var other = neighbour {
      observation.turn = other.turn(beside: planner.assess(observation), planner, mistake)
      neighbour = other
    }
    mistake?.mislead(&observation)
    guard let (steps, situation) = plan(observation) else { return nil }
    let hasUnknownOutcome = steps.contains(where: \.needsConfirmation)
    let newPod = planner.podToTry(steps, situation)
    guard hasUnknownOutcome || newPod != nil else { return (steps, situation) }
    // `Reconciler` fetches these again before it stops a server.
    for (name, claim) in world.objects[.persistentVolumeClaim] ?? [:] where hasUnknownOutcome {
      observation[.persistentVolumeClaim, name] = claim
    }
    for pod in world.pods where hasUnknownOutcome && observation[.pod, pod.name] == nil {
      observation[.pod, pod.name] = pod
    }
    if hasUnknownOutcome { observation[.statefulSet, TraceWorld.name] = world.statefulSet }
    if let newPod, let template = newPod.template ?? observation.statefulSet?.spec["template"],
      template["spec"].flatMap(\.serverImage)?.string?.hasSuffix("refused") == true
    {
      observation.podRefusal = PodTrial.refusal(Self.denial, replacing: observation.pod(newPod.ordinal))
    }
    mistake?.mislead(&observation)
    return plan(observation)
  }

  private func plan(_ observation: Observation) -> ([Step], Situation)? {
    let situation = try? planner.situation(observation) { resource throws(InvalidSpec) in try readSpec(resource.spec) }
    guard var situation else { return nil }
    mistake?.misjudge(&situation)
    let steps = planner.heldBackByRefusals(planner.servers(situation, desired: statefulSet(situation)), observation)
    return (observation.resource.isPaused ? [] : mistake?.spoil(steps, situation) ?? steps, situation)
  }

  private func statefulSet(_ situation: Situation) -> DesiredObject {
    build(
      StatefulSetInputs(
        replicas: planner.replicas(situation).count, existing: situation.statefulSet, builder: situation.builder))
  }

  private func fallback(of situation: Situation) -> String? {
    situation.rollout?.fallback.canonicalJSON
  }

  private func writeStatus(
    _ resource: KubernetesObject, _ situation: Situation, _ steps: [Step], _ world: inout TraceWorld,
    _ faults: TraceFaults?
  ) {
    let previous = LogStatus(of: resource)
    var status = previous
    planner.describe(situation, steps, in: &status)
    if world.space != nil || world.isTryingChange {
      let assessment = Assessment(observation: situation.observation, contents: .success(.init(situation)))
      let shown = steps.filter { mistake != .hidesBlockedChange || $0.reason != .restartBlocked }
      status.conditions = planner.status(assessment, steps: shown, now: world.timestamp.string ?? "").conditions
      if world.isTryingChange { world.checkReady(status, situation.builder) }
      if world.space != nil, situation.cluster.leader != nil, !situation.spec.isHibernated,
        let degraded = status.condition(.degraded)
      {
        world.checkSpace(degraded)
      }
    }
    if status.recovery != previous.recovery, status.recovery != nil, world.hasWorkingQuorum {
      world.violate("a token for losing records is offered while a quorum works")
    }
    guard Planner.isChanged(status, after: previous) else { return }
    if let faults, faults.has(.lostRequests), world.chance(faults.percent) { return }
    world.edit(.progLog, TraceWorld.name) { $0["status"] = status.json }
    view.expectations.wrote(world.progLog, as: .progLog)
  }
}

extension Step {
  /// One of these at a time.
  var isDisruptive: Bool {
    switch action {
    case .administer, .restart, .forceDelete: true
    default: false
    }
  }
}

/// The API server's objects at each of the last moments.
struct TraceHistory {
  struct Moment {
    var objects: TraceWorld.Objects
    var versions: [ResourceType: Int64]

    init(_ world: TraceWorld) { (objects, versions) = (world.objects, world.versions) }
  }

  private var moments: [Int64: Moment] = [:]

  mutating func record(_ world: TraceWorld) {
    moments[world.time] = Moment(world)
    moments[world.time - 62] = nil
  }

  /// As it was at the end of a second; nil for this one, which has not ended.
  subscript(moment: Int64) -> Moment? { moments[moment] }
}
