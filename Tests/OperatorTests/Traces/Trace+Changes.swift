import KubernetesClient

@testable import Operator

/// The room that changed pods need from the scheduler. The operator cannot see any of it.
enum TraceDemand: String, CaseIterable {
  /// No node will ever take the pod.
  case impossible
  /// Only the first such pod finds room.
  case scarce
  /// An autoscaler adds room for each pod after a while.
  case lateNode

  static let label = "demand"
  /// In seconds. It is within the deadline.
  static let autoscalerDelay: Int64 = 15
  static let deadline: JSONValue = "40s"
}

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
  func hasRoom(for pod: KubernetesObject) -> Bool {
    switch pod.labels[TraceDemand.label].flatMap(TraceDemand.init) {
    case nil: true
    case .impossible: false
    case .scarce: !pods.contains { $0.nodeName != nil && $0.labels[TraceDemand.label] != nil }
    case .lateNode: time - (pod.creationSeconds ?? 0) >= TraceDemand.autoscalerDelay
    }
  }

  /// The log's ConfigMap, as far as it remembers the fallback. `CrashTests` interrupts its writes.
  var configMap: KubernetesObject? {
    fallback.map { text in
      let version = JSONValue.string("\(SettingsVersion.current.rawValue)")
      let annotations: JSONValue = [Names.fallbackAnnotation: .string(text), Names.settingsVersionAnnotation: version]
      return KubernetesObject(["metadata": ["annotations": annotations]])
    }
  }

  mutating func checkReadyGeneration(_ status: LogStatus) {
    guard status.ready?.isTrue == true, status.readyGeneration == progLog.generation,
      let pod = pods.first(where: { $0.labels[TraceDemand.label] != spec.pods.labels[TraceDemand.label] })
    else { return }
    violate("the log is ready for its generation, but \(pod.name) has another template")
  }
}

extension Trace {
  /// A person changes the pods of a settled log, perhaps while all nodes are cordoned, and later withdraws the change.
  func tryChange(_ world: inout TraceWorld, _ history: inout TraceHistory, _ subjects: inout [TraceOperator]) {
    guard world.canClientsWrite, subjects.allSatisfy({ !$0.isServing || $0.left.isEmpty }),
      let demand = TraceDemand.allCases.randomElement(using: &world.random)
    else { return }
    let before = world
    let isCordoned = world.chance(20)
    world.isTryingChange = true
    if subjects.count == 1, world.chance(50) { subjects[0].neighbour = TraceNeighbour() }
    for index in world.nodes.indices where isCordoned { world.setFault(.cordoned, of: index) }
    world.edit(.progLog, TraceWorld.name) {
      $0["spec"]?["podLabels"] = [TraceDemand.label: .string(demand.rawValue)]
      $0["spec"]?["rolloutDeadline"] = TraceDemand.deadline
    }
    world.tell("the pods demand \(demand)")
    finish(&world, &history, &subjects)
    let ready = world.pods.count(where: \.isReady)
    if ready < before.pods.count(where: \.isReady) { world.violate("only \(ready) servers are ready after a change") }
    if demand == .lateNode, !isCordoned, world.pods.contains(where: { $0.labels[TraceDemand.label] == nil }) {
      world.violate("a change that can work is not applied")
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
