import KubernetesClient

@testable import Operator

/// Another log, which gets a change of the operator's own after the traced one.
struct TraceNeighbour {
  private static let key = ObjectKey(namespace: "other", name: "log")

  private var turns = RolloutTurns([])
  private(set) var hasHadTurn = false

  /// Returns the turn of the traced log, whose change counts as the operator's own.
  mutating func turn(beside assessment: Assessment, _ planner: Planner, _ mistake: TraceMistake?) -> RolloutTurns.Turn {
    let time = assessment.observation.time
    var wish = planner.rolloutWish(assessment)
    wish.change?.isSpecNew = false
    if mistake == .keepsTurnWhenBlocked { wish.isIdle = false }
    let turn = turns.turn(of: TraceWorld.identity, wish, at: time)
    if !hasHadTurn, turns.turn(of: Self.key, .init(change: TemplateChange(template: "new")), at: time) == .granted {
      hasHadTurn = true
      turns.forget(Self.key)
    }
    return turn
  }
}

extension TraceWorld {
  /// The log's ConfigMap, as far as it remembers the fallback. `CrashTests` interrupts its writes.
  var configMap: KubernetesObject? {
    fallback.map { text in
      let version = JSONValue.string(ConfigurationFile.currentVersion)
      let annotations: JSONValue = [Names.fallbackAnnotation: .string(text), Names.settingsVersionAnnotation: version]
      return KubernetesObject(["metadata": ["annotations": annotations]])
    }
  }
}

extension Trace {
  /// A person changes the pods of a settled log, perhaps while all nodes are cordoned or beside a mistake in another field,
  /// and later withdraws the change.
  func tryChange(_ world: inout TraceWorld, _ history: inout TraceHistory, _ subjects: inout [TraceOperator]) {
    guard world.canClientsWrite, subjects.allSatisfy({ !$0.isServing || $0.left.isEmpty }),
      let demand = TraceDemand.allCases.randomElement(using: &world.random)
    else { return }
    let before = world
    let isCordoned = world.chance(20)
    let hasMistake = world.chance(30)
    var loss = !isCordoned && world.chance(40) ? TraceChange.Loss.allCases.randomElement(using: &world.random) : nil
    // Only this pair costs the quorum for long, and chance alone would rarely bring it about.
    if demand == .impossible, !isCordoned, seed % 4 < 3 { loss = .node }
    world.isTryingChange = true
    world.change = TraceChange(loss: loss)
    if subjects.count == 1, world.chance(50) { subjects[0].neighbour = TraceNeighbour() }
    for index in world.nodes.indices where isCordoned { world.setFault(.cordoned, of: index) }
    world.edit(.progLog, TraceWorld.name) {
      $0["spec"]?["podLabels"] = [TraceDemand.label: .string(demand.rawValue)]
      $0["spec"]?["rolloutDeadline"] = TraceDemand.deadline
      $0["spec"]?["rolloutSettlingTime"] = .string("\(TraceChange.settlingTime)s")
      if hasListener { $0["spec"]?["kafka"] = TraceWorld.listeners(nodePort: TraceWorld.listenerPorts.new) }
      if hasMistake { $0["spec"]?[TraceWorld.invalidField] = ["proglog.io/reserved": "true"] }
    }
    world.tell("the pods demand \(demand)\(hasMistake ? ", and a field is invalid" : "")")
    finish(&world, &history, &subjects)
    world.change = nil
    guard world.violations.isEmpty else { return }
    let ready = world.pods.count(where: \.isReady)
    if ready < before.pods.count(where: \.isReady) { world.violate("only \(ready) servers are ready after a change") }
    let changed = world.pods.count { $0.labels[TraceDemand.label] != nil }
    if demand == .lateNode, !isCordoned, loss == nil, changed < world.pods.count {
      world.violate("a change that can work is not applied")
    }
    if hasMistake, changed == 0, world.progLog.status["rollout"]?.object == nil {
      world.violate("a change is not tried beside an invalid field")
    }
    if changed > 0, world.progLog.status[path: "rollout", "failure"]?.object != nil {
      world.violate("\(changed) pods keep a change that is taken back")
    }
    // A change that fails on a node would fail in the other log too.
    if world.progLog.status[path: "rollout", "failure", "haltsOthers"] == true {
      if subjects[0].neighbour?.hasHadTurn == true, demand == .crashesLate {
        world.violate("a crash reaches another log")
      }
      subjects[0].neighbour = nil
    }
    for _ in 0..<3 where subjects[0].neighbour?.hasHadTurn == false {
      world.time += RolloutTurns.longestIdle
      finish(&world, &history, &subjects)
    }
    if subjects[0].neighbour?.hasHadTurn == false { world.violate("a change that can work does not reach another log") }
    subjects[0].neighbour = nil
    world.isTryingChange = false
    for index in world.nodes.indices { world.setFault(nil, of: index) }
    world.edit(.progLog, TraceWorld.name) { $0["spec"] = before.progLog.spec }
    if world.violations.isEmpty { finish(&world, &history, &subjects) }
  }
}
