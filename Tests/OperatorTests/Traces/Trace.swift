import KubernetesClient
import ProgLogClient

@testable import Operator

/// One run from a seed: things go wrong for a while, then all is healed and the plan must come to its end.
struct Trace {
  /// Seconds in which things go wrong.
  static let troubled = 70
  /// Passes in which nine servers can be exchanged, one after the other, with space to spare.
  static let healed = 300

  let seed: UInt64
  var mistake: TraceMistake?
  /// Names with two digits, which the API allows no more.
  var isWide = false
  var isVerbose = false
  /// Whether teams have queues too. Their announcements refresh the cached ProgLog, so a seed runs differently without them.
  var hasQueues = true

  /// In one seed of four two installations of the operator see the log; in half of these the one that serves it ends when all is healed.
  private var installations: [Installation?] {
    guard seed % 4 == 3 else { return [nil] }
    return ["one", "two"].map { Installation(lease: ObjectKey(namespace: $0, name: "proglog-operator")) }
  }

  /// In one seed of three the log has teams.
  var hasTeams: Bool { seed % 3 == 1 }

  /// In one seed of ten somebody names a storage class that gives no volumes. These are the longest: all volumes are replaced in the end.
  var hasBadClass: Bool { seed % 10 == 2 }

  /// In one seed of seven the log is tiered, and somebody misspells the endpoint.
  var isTiered: Bool { seed % 7 == 5 }

  /// In one seed of five the operator loses its way to most servers in the end.
  var isCutOff: Bool { seed % 5 == 0 }

  /// In two seeds of five the pods run on nodes that fail, in a drawn layout.
  var hasNodes: Bool { [1, 3].contains(seed % 5) && !isWide }

  /// In half of those the log has a listener, whose address changes along with the pods.
  var hasListener: Bool { hasNodes && seed % 5 == 1 }

  /// In two seeds of eleven the volumes fill, and most of them may grow.
  var fillsVolumes: Bool { [1, 8].contains(seed % 11) && !isWide }

  /// In two seeds of thirteen readers come and go.
  var hasReaders: Bool { [4, 8].contains(seed % 13) && !isWide }

  /// In two seeds of seventeen admission changes what the operator writes.
  var hasAdmission: Bool { [0, 14].contains(seed % 17) && !isWide }

  /// Each operator makes a pass with fresh caches and without faults.
  func pass(_ subjects: inout [TraceOperator], _ world: inout TraceWorld, _ history: TraceHistory) {
    for index in subjects.indices {
      subjects[index].sync(history, &world, nil)
      _ = subjects[index].pass(&world, nil)
    }
  }

  private func misspellEndpoint(at second: Int, _ world: inout TraceWorld) {
    guard isTiered, second == Int(seed % 47) else { return }
    world.setEndpoint(TraceWorld.wrongEndpoint, losingStatus: seed % 2 == 0)
  }

  /// The log has been at rest for long enough that no pod counts as starting. One server at most answers, and it may be isolated.
  private func cutOff(_ world: inout TraceWorld, _ history: inout TraceHistory, _ subjects: inout [TraceOperator]) {
    world.time += Situation.returnGrace
    for _ in 0..<4 where world.violations.isEmpty {
      let pods = world.pods.map(\.name).shuffled(using: &world.random)
      let isIsolated = world.chance(50) && pods.first != world.raft?.leader?.name
      let reached = world.chance(80) ? 1 : 0
      world.mute = Set(pods.dropFirst(reached))
      world.isolated = Set(pods.prefix(isIsolated ? 1 : 0))
      world.tell("the operator reaches only \(pods.prefix(reached))")
      tick(&world, &history)
      pass(&subjects, &world, history)
    }
  }

  private func misnameClass(at second: Int, _ world: inout TraceWorld) {
    guard hasBadClass, second == Int(seed % 53) else { return }
    let name = TraceWorld.badClasses[Int(seed / 10 % 2)]
    world.edit(.progLog, TraceWorld.name) { $0["spec"]?["storage"]?["storageClassName"] = .string(name) }
    world.disturbances += 1
    world.tell("the class is \(name)")
  }

  func run() -> TraceWorld {
    var world = TraceWorld(seed: seed, isVerbose: isVerbose)
    world.installations = Set(installations.compactMap(\.self))
    if isWide { world.makeWide() }
    if hasNodes { world.addNodes() }
    if hasListener {
      world.edit(.progLog, TraceWorld.name) {
        $0["spec"]?["kafka"] = TraceWorld.listeners(nodePort: TraceWorld.listenerPorts.former)
      }
    }
    if fillsVolumes { world.addSpace() }
    if hasAdmission { world.addAdmission() }
    if hasTeams { world.addTeams(seed: seed) }
    if hasTeams, hasQueues { world.addQueues(seed: seed) }
    if isTiered { world.setEndpoint(TraceWorld.rightEndpoint) }
    var history = TraceHistory()
    let faults = TraceFaults(&world)
    var subjects = installations.map { TraceOperator(world, mistake: mistake, installation: $0) }
    world.tell("faults \(faults)")
    for second in 0..<Self.troubled where world.violations.isEmpty {
      tick(&world, &history)
      // It comes to life first, or does not.
      if second > 15 || second % 3 == 2, world.chance(faults.percent) { faults.strike(&world) }
      if second > 10 { world.disturbNodes() }
      if hasReaders, second == 0 || world.chance(4) { world.drawReaders() }
      misnameClass(at: second, &world)
      misspellEndpoint(at: second, &world)
      world.disturbSpace()
      world.runTeams()
      world.runQueues()
      for index in subjects.indices { run(&subjects[index], &world, history, faults) }
    }
    if world.violations.isEmpty { converge(&world, &history, &subjects) }
    if fillsVolumes, world.violations.isEmpty { finishGrowth(&world, &history, &subjects) }
    if hasNodes, world.violations.isEmpty { disturbLayout(&world, &history, &subjects) }
    if hasNodes, world.violations.isEmpty { tryChange(&world, &history, &subjects) }
    if hasNodes, world.violations.isEmpty { spreadStrictly(&world, &history, &subjects) }
    if isCutOff, !world.isBeyondHelp { cutOff(&world, &history, &subjects) }
    return world
  }

  private func run(
    _ subject: inout TraceOperator, _ world: inout TraceWorld, _ history: TraceHistory, _ faults: TraceFaults
  ) {
    if faults.has(.restartedOperator), world.chance(2) {
      world.tell("the operator is restarted")
      subject = TraceOperator(world, mistake: mistake, installation: subject.installation)
    }
    guard world.chance(60) else { return }
    subject.sync(history, &world, faults)
    if !subject.pass(&world, faults) {
      world.tell("the operator dies")
      subject = TraceOperator(world, mistake: mistake, installation: subject.installation)
    }
  }

  func tick(_ world: inout TraceWorld, _ history: inout TraceHistory) {
    history.record(world)
    world.time += 1
    for installation in world.installations { world.renewals[installation] = world.time }
    let due = world.delayed.filter { $0.at <= world.time }
    world.delayed.removeAll { $0.at <= world.time }
    for entry in due { _ = world.carryOut(entry.request) }
    world.runControllers()
    world.runServers()
    world.countAbsences()
    world.runChange()
  }

  private func converge(
    _ world: inout TraceWorld, _ history: inout TraceHistory, _ subjects: inout [TraceOperator]
  ) {
    TraceFaults.heal(&world)
    if isTiered { world.setEndpoint(TraceWorld.rightEndpoint) }
    if seed % 8 == 7, let holder = Installation(serving: world.progLog) {
      world.tell("\(holder) ends")
      world.installations.remove(holder)
      subjects.removeAll { $0.installation == holder }
    }
    finish(&world, &history, &subjects, mayRetry: true)
  }

  /// - Parameter mayRetry: Whether a fault may have ended a try, so that a person asks for it again.
  func finish(
    _ world: inout TraceWorld, _ history: inout TraceHistory, _ subjects: inout [TraceOperator], mayRetry: Bool = false
  ) {
    var mayRetry = mayRetry
    var left: [Step] = []
    var teams = TraceOperator.TeamsState.unknown
    var quiet = 0
    for _ in 0..<Self.healed where world.violations.isEmpty {
      for _ in 0..<3 { tick(&world, &history) }
      pass(&subjects, &world, history)
      guard let subject = subjects.first(where: \.isServing) else { continue }
      (left, teams) = (subject.left, subject.teams)
      let isStuck =
        left.contains { $0.isRefused && !$0.isFailure } && !left.contains { $0.isExecutable || $0.isWaiting }
      quiet = (left.isEmpty || isStuck || world.isBeyondHelp) && teams != .busy ? quiet + 1 : 0
      if quiet == 3, mayRetry, left.contains(where: { $0.reason == .changeTakenBack }) {
        world.edit(.progLog, TraceWorld.name) { $0["metadata"]?["annotations"] = [Names.restartAnnotation: "again"] }
        world.tell("a person asks to try again")
        mayRetry = false
        quiet = 0
      }
      if quiet >= 3, world.change?.deadNode == nil { break }
    }
    guard world.violations.isEmpty else { return }
    for problem in world.unfinishedForTiering + world.unfinished(left) { world.violate(problem) }
    switch teams {
    case .unknown: break
    case .busy: world.violate("the operator never stops changing or listing topics or queues")
    case .done(let users):
      for problem in world.unfinishedForTeams(users: users) + world.unfinishedForQueues { world.violate(problem) }
    }
  }
}

extension TraceWorld {
  /// Twelve servers that are settled, of which the spec keeps nine.
  mutating func makeWide() {
    edit(.progLog, Self.name) { $0["spec"]?["replicas"] = 9 }
    let planner = Planner(defaults: OperatorDefaults(image: "logd:1"))
    guard let situation = try? planner.situation(Observation(resource: progLog)) else { return }
    let set = situation.builder.statefulSet(existing: nil, replicas: 12)
    put(.statefulSet, Self.name, set.object.content)
    for _ in 0..<12 {
      time += 1
      runControllers()
    }
    let members = (0..<12).compactMap { ordinal -> ClusterMember? in
      let name = Names.pod(Self.name, ordinal)
      guard let uid = claim(ofPod: name)?.uid, let disk = disks[uid] else { return nil }
      disks[uid]?.clusterID = "c"
      disks[uid]?.lastIndex = 1
      return ClusterMember(
        identity: NodeIdentity(name: name, incarnation: disk.incarnation), address: "", role: .voter)
    }
    raft = Raft(members: members, committed: members)
    bootstraps = 1
    for uid in disks.keys { disks[uid]?.members = members }
  }

  /// Returns the work that a plan has left undone, excluding decisions that only a person can make.
  func unfinished(_ left: [Step]) -> [String] {
    let refused = left.filter(\.isRefused)
    if isBeyondHelp { return [] }
    let unjustified = refused.filter { !isJustified($0) }
    guard unjustified.isEmpty else { return ["refused for no reason: \(unjustified)"] }
    // Steps held back alongside a refusal wait for the same person.
    guard left.isEmpty || !refused.isEmpty && !left.contains(where: \.isExecutable) else {
      return ["never done: \(left)"]
    }
    guard refused.isEmpty else { return [] }
    let spec = spec
    let wanted = spec.isHibernated ? 0 : spec.servers
    var problems: [String] = []
    if objects[.pod]?.count != pods.count { problems.append("a placeholder is left") }
    if statefulSet?.spec["replicas"]?.integer != Int64(min(wanted, spec.replicas)) {
      problems.append("the StatefulSet has another size")
    }
    if pods.map(\.name).sorted() != (0..<wanted).map({ Names.pod(Self.name, $0) }).sorted() {
      problems.append("there are other pods: \(pods.map(\.name))")
    }
    if let image = spec.image, pods.contains(where: { $0.spec["image"]?.string != image || !$0.isReady }) {
      problems.append("a pod is of an older template, or not ready")
    }
    let voters = (raft?.voters ?? []).map(\.identity.name).sorted()
    if !spec.isHibernated, voters != votersPods.map(\.name) || raft?.members.count != wanted {
      problems.append("others vote: \(voters)")
    }
    for (name, claim) in objects[.persistentVolumeClaim] ?? [:] {
      guard let ordinal = Names.ordinal(String(name.dropFirst(5)), of: Self.name) else { continue }
      let size = claim.spec[path: "resources", "requests", "storage"]?.string
      let storageClass = claim.askedClass
      if ordinal < wanted, let name = spec.storage.storageClassName, name != storageClass, !claim.isBeingDeleted {
        problems.append("\(name) is of class \(storageClass ?? "none")")
      }
      if ordinal < wanted, !hasSize(claim, for: spec.storage), !claim.isBeingDeleted {
        problems.append("\(name) asks for \(size ?? "nothing")")
      }
      if !spec.isHibernated, ordinal >= wanted, spec.storage.whenScaled == .delete {
        problems.append("\(name) is left")
      }
    }
    return problems
  }

  /// A quorum's volumes are lost: without a person's consent nothing more can be done.
  var isBeyondHelp: Bool {
    guard let raft, hasLostVolumes else { return false }
    let lives = lives
    return raft.voters.count { lives.contains($0.identity.incarnation) } < raft.quorum
  }

  private func isJustified(_ step: Step) -> Bool {
    switch step.reason {
    case .clusterLost: hasLostVolumes
    // A single server has what no other has, and so have those without which there is no quorum.
    case .claimDeleted:
      spec.replicas == 1 || (raft.map { raft in raft.voters.count { isLive($0.identity) } < raft.quorum } ?? true)
    case .replacementRefused: spec.replicas == 1
    case .storageImmutable: spec.replicas == 1 || raft == nil
    // Nothing had been begun when the spec became smaller.
    case .staleClaims: bootstraps == 0
    case .changeTakenBack, .restartBlocked: isTryingChange
    case .successorFailed: hasOtherClass(volume: step.object.name)
    default: false
    }
  }

  /// This is a limit that docs/kubernetes/nodes.md states: Kubernetes binds no claim to a volume of another class.
  private func hasOtherClass(volume name: String) -> Bool {
    guard let wanted = spec.storage.storageClassName, let volume = self[.persistentVolume, name] else { return false }
    return volume.spec["storageClassName"]?.string != wanted
  }
}
