import KubernetesClient
import ProgLogClient

@testable import Operator

/// A Kubernetes node.
struct TraceNode {
  enum Fault: CaseIterable { case dead, deadKubelet, cordoned, drained, deleted }

  /// Kubernetes notices a fault this much later. In seconds.
  static let detection: Int64 = 3

  var name: String
  var zone: String?
  var fault: Fault?
  var since: Int64 = 0
  /// The UIDs of the claims whose volumes were last used here.
  var volumes: Set<String> = []
  var freeDisks = Int.max
  /// Other work leaves no room for a new server, which only the scheduler knows.
  var isFull = false
  /// The seconds in which it had a fault while the log had a leader.
  var absence: Int64 = 0

  var isCordoned: Bool { fault == .cordoned || fault == .drained }
  var hasKubelet: Bool { fault == nil || isCordoned }
  func isKnownLost(at time: Int64) -> Bool { !hasKubelet && time >= since + Self.detection }

  func state(at time: Int64) -> NodeState {
    let lost: NodeState.Health = fault == .deleted ? .deleted : .notReady(since: since + Self.detection)
    return NodeState(
      name: name, health: isKnownLost(at: time) ? lost : .ready, isCordoned: isCordoned,
      labels: ["disk": "ssd", Names.hostLabel: name, Names.zoneLabel: zone].compactMapValues(\.self))
  }
}

/// The scheduler, the node controller, and faults of nodes.
extension TraceWorld {
  var timestamp: JSONValue { .string(OperatorClock { [time] in time }.text()) }

  mutating func addNodes() {
    let zones = Int.random(in: 0...3, using: &random)
    let count = max(3, spec.replicas) + Int.random(in: 0...2, using: &random)
    storage = TraceStorage.allCases.randomElement(using: &random) ?? .local
    grantsVolumes = chance(85)
    objects[.persistentVolume] = [:]
    nodes = (0..<count).map { TraceNode(name: "node-\($0)", zone: zones == 0 ? nil : "zone-\($0 % zones)") }
    if chance(75) { edit(.progLog, Self.name) { $0["spec"]?["replaceAfter"] = "10s" } }
  }

  /// Draws how much room the nodes have for further servers, and starts their absences from zero.
  mutating func drawRoom() {
    for index in nodes.indices {
      nodes[index].freeDisks = Int.random(in: 0...1, using: &random)
      nodes[index].isFull = chance(30)
      nodes[index].absence = 0
    }
  }

  mutating func countAbsences() {
    for index in nodes.indices where nodes[index].fault != nil && raft?.leader != nil { nodes[index].absence += 1 }
  }

  func node(of pod: KubernetesObject) -> TraceNode? { nodes.first { $0.name == pod.nodeName } }

  /// A node fails or returns, or a person asks for a replacement.
  mutating func disturbNodes() {
    guard let index = nodes.indices.randomElement(using: &random), chance(8) else { return }
    if chance(20), let pod = pods.randomElement(using: &random) {
      requestReplacement(of: pod.name)
    } else {
      setFault(nodes[index].fault == nil ? TraceNode.Fault.allCases.randomElement(using: &random) : nil, of: index)
    }
  }

  mutating func requestReplacement(of pod: String) {
    edit(.persistentVolumeClaim, "data-\(pod)") {
      $0 = $0.patched(with: ["metadata": ["annotations": [Names.replaceAnnotation: "true"]]])
    }
    tell("a person asks to replace \(pod)")
  }

  mutating func setFault(_ fault: TraceNode.Fault?, of index: Int) {
    guard nodes[index].fault != fault else { return }
    nodes[index].fault = fault
    nodes[index].since = time
    for pod in pods where fault == .drained && pod.nodeName == nodes[index].name { deletePod(pod.name, grace: 1) }
    disturbances += 1
    let name = nodes[index].name
    tell("\(name) is \(fault.map { "\($0)" } ?? "back")")
  }

  /// Does what Kubernetes does with a pod that no kubelet runs.
  /// - Returns: false if a kubelet runs it.
  mutating func runWithoutKubelet(_ pod: KubernetesObject) -> Bool {
    guard !nodes.isEmpty else { return false }
    guard let node = node(of: pod) else {
      if pod.isBeingDeleted { deletePod(pod.name, grace: 0) } else { schedule(pod) }
      return true
    }
    guard !node.hasKubelet else { return false }
    if isUp(pod) { processes[pod.uid]?.seenUpAt = time }
    guard node.isKnownLost(at: time) else { return true }
    let unready: JSONValue = ["type": "Ready", "status": "False", "lastTransitionTime": timestamp]
    if pod.condition("Ready")?["status"] == "True" { edit(.pod, pod.name) { $0["status"]?["conditions"] = [unready] } }
    if chance(10) { deletePod(pod.name, grace: node.fault == .deleted ? 0 : 1) }
    return true
  }

  private func openNodes(for claim: KubernetesObject) -> [Int] {
    nodes.indices.filter { isUsable(claim, on: nodes[$0]) && !nodes[$0].isCordoned && !nodes[$0].isKnownLost(at: time) }
  }

  private mutating func schedule(_ pod: KubernetesObject) {
    let claim = claim(ofPod: pod.name).flatMap { $0.isPending || $0.isBeingDeleted ? nil : $0 }
    let open = (claim.map(openNodes) ?? []).filter {
      hasRoom(for: pod) && allows(pod.spec["spread"], pod.name, on: nodes[$0])
    }
    let taken = nodes(countedBy: pod.spec["spread"], beside: pod.name)
    // Spreading is a preference, which other work on the nodes may defeat.
    let free = chance(85) ? open.first { !taken.contains(nodes[$0].name) } : nil
    guard let claim, let index = free ?? open.randomElement(using: &random) else {
      let condition: JSONValue = [
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "lastTransitionTime": timestamp,
      ]
      if pod.unschedulableSince == nil { edit(.pod, pod.name) { $0["status"]?["conditions"] = [condition] } }
      return
    }
    for other in nodes.indices { nodes[other].volumes.remove(claim.uid) }
    nodes[index].volumes.insert(claim.uid)
    provide(for: claim, on: index)
    let name = nodes[index].name
    let patch: JSONValue = ["spec": ["nodeName": .string(name)], "status": ["conditions": .null]]
    edit(.pod, pod.name) { $0 = $0.patched(with: patch) }
    tell("\(pod.name) is on \(name)")
  }

  // MARK: Invariants

  var canClientsWrite: Bool { raft?.leader.map { isLive($0) && self[.pod, $0.name]?.isReady == true } ?? false }

  /// Checks the condition `Degraded` of an operator that has seen the present state.
  mutating func check(_ degraded: Condition) {
    guard degraded.reason == Planner.expectedReason, let raft, !spec.isHibernated, progLog.status["clusterID"] != nil
    else { return }
    if !canClientsWrite { violate("the status says '\(degraded.message)' while clients cannot write") }
    let homes = raft.members.compactMap { self[.pod, $0.identity.name].flatMap(node(of:)) }
    if homes.contains(where: { $0.isKnownLost(at: time) }) {
      violate("the status says '\(degraded.message)' while a member is lost")
    }
    let pods = votersPods
    guard degraded.message.hasSuffix("needs attention"), pods.count == spec.replicas, pods.count > 1 else { return }
    for domain: (TraceNode) -> String? in [{ $0.name }, { $0.zone }] {
      let groups = Dictionary(grouping: pods.compactMap(node(of:)).compactMap(domain)) { $0 }
      let available = Set(nodes.filter { $0.fault == nil }.compactMap(domain))
      if available.count >= 3, groups.values.contains(where: { $0.count > pods.count / 2 }) {
        violate("nothing needs attention while one node or zone holds a quorum")
      }
    }
  }

  /// A replacement needs a cause, and a quorum of other running voters with the log.
  mutating func checkReplacement(of pod: String) {
    guard let raft, let claim = claim(ofPod: pod) else { return }
    if caughtUp(without: pod) < raft.quorum { violate("the replacement of \(pod) takes the last sound copies") }
    let home = nodes.first { $0.volumes.contains(claim.uid) }
    let isDue = home?.fault != nil && spec.replaceAfter != nil
    let isAsked = claim.isBeingDeleted || claim.annotations[Names.replaceAnnotation] != nil
    let isTakenBack = volumes.map { KeptVolume(volume: $0) }.contains { $0.pod == pod && $0.isReserved }
    guard disks[claim.uid]?.clusterID != nil, !isAsked, !isTakenBack else { return }
    guard isDue, let absence = home?.absence else { return violate("\(pod) is replaced without a cause") }
    if absence < spec.replaceAfter ?? 0 { violate("\(pod) is replaced after only \(absence) s with a quorum") }
  }

  /// A server that runs is stopped for a new template only if some node takes its next pod.
  mutating func checkReturn(of pod: KubernetesObject) {
    guard !nodes.isEmpty, isUp(pod), let claim = claim(ofPod: pod.name), !claim.isBeingDeleted else { return }
    if openNodes(for: claim).isEmpty { violate("\(pod.name) is stopped, and cannot return") }
  }

  /// Once the nodes are back, a log with a new claim tolerates as many failures of nodes as before. It may
  /// share a zone, because that is better than a missing voter.
  mutating func checkTolerance(since before: TraceWorld) {
    let renewed = pods.filter { claim(ofPod: $0.name)?.uid != before.claim(ofPod: $0.name)?.uid }.map(\.name)
    // Where Kubernetes moves a pod with its claim is not the operator's doing.
    let homes = before.votersPods.compactMap {
      (renewed.contains($0.name) ? self[.pod, $0.name] : $0).flatMap(node(of:))
    }
    func tolerance(_ homes: [TraceNode]) -> Int {
      let sizes = Dictionary(grouping: homes, by: \.name).values.map(\.count).sorted(by: >)
      return sizes.indices.count { sizes.dropFirst($0 + 1).reduce(0, +) > before.votersPods.count / 2 }
    }
    if tolerance(homes) < tolerance(before.votersPods.compactMap(node(of:))) {
      violate("the log tolerates fewer failures after the replacement of \(renewed)")
    }
  }
}
