import Basics
import KubernetesClient
import ProgLogClient

@testable import Operator

/// The ways in which changed pods fare. The operator cannot foresee any of them.
enum TraceDemand: String, CaseIterable {
  /// No node will ever take the pod.
  case impossible
  /// Only the first such pod finds room.
  case scarce
  /// An autoscaler adds room for each pod after a while.
  case lateNode
  /// Its server is killed whenever it has been ready for a while.
  case crashesLate
  /// Its server is killed whenever it leads.
  case crashesAsLeader

  static let label = "demand"
  /// In seconds. It is within the deadline, and longer than an empty node lasts.
  static let autoscalerDelay: Int64 = 18
  static let deadline: JSONValue = "40s"
}

/// A change of the pods of a settled log, what happens beside it, and the evidence for its invariants.
struct TraceChange {
  enum Loss: CaseIterable { case pod, node }

  /// In seconds. A server with `crashesLate` outlasts two passes of the operator, but not the settling time.
  static let settlingTime: Int64 = 10
  static let lifeOfCrashingServer: Int64 = 7
  /// Karpenter removes a node that has been empty for this long. In seconds.
  static let lifeOfEmptyNode: Int64 = 15
  /// The StatefulSet has the new template until the operator has seen the new pod, which takes it one pass. In seconds.
  static let openTime: Int64 = 4
  /// Seconds without writes. They allow for two elections, which often fail by chance in this model.
  static let longestOutage = 30

  /// The loss of another server during the first try.
  var loss: Loss?
  var deadNode: (index: Int, until: Int64)?
  /// The UIDs of the pods that have stayed ready with the change.
  var proved: Set<String> = []
  var emptySince: [String: Int64] = [:]
  var outage = 0
}

extension TraceWorld {
  static let listenerPorts: (former: Int64, new: Int64) = (30_001, 30_002)

  static func listeners(nodePort: Int64) -> JSONValue {
    let address = JSONValue.string("kafka.example.com:\(nodePort)")
    return ["listeners": [["name": "a", "port": 9095, "tls": false, "type": "nodeport", "oneAddress": address]]]
  }

  private func demand(of pod: KubernetesObject) -> TraceDemand? {
    pod.labels[TraceDemand.label].flatMap(TraceDemand.init)
  }

  func hasRoom(for pod: KubernetesObject) -> Bool {
    switch demand(of: pod) {
    case nil, .crashesLate, .crashesAsLeader: true
    case .impossible: false
    case .scarce: !pods.contains { $0.nodeName != nil && demand(of: $0) != nil }
    case .lateNode: time - (pod.creationSeconds ?? 0) >= TraceDemand.autoscalerDelay
    }
  }

  /// Makes one second of a change happen, and checks the rule of rollouts.
  mutating func runChange() {
    guard var change else { return }
    defer { self.change = change }
    let changed = pods.filter { demand(of: $0) != nil && !$0.isBeingDeleted }
    for pod in changed where pod.isReady && isUp(pod) {
      let age = time - (pod.readinessChange ?? time)
      if age >= TraceChange.settlingTime { change.proved.insert(pod.uid) }
      let isLeader = raft?.leader?.name == pod.name
      if demand(of: pod) == .crashesLate && age >= TraceChange.lifeOfCrashingServer
        || demand(of: pod) == .crashesAsLeader && isLeader
      {
        processes[pod.uid]?.isUpFrom = time + 4
        disturbances += 1
        tell("\(pod.name) runs out of memory")
      }
    }
    let unproved = changed.filter { !change.proved.contains($0.uid) }
    if unproved.count > 1 { violate("\(unproved.map(\.name)) have a change that neither has proved") }
    if let trying = unproved.first, time - (trying.creationSeconds ?? time) >= TraceChange.openTime {
      lose(beside: trying, &change)
    }
    if let (index, until) = change.deadNode, time >= until {
      setFault(nil, of: index)
      change.deadNode = nil
    }
    checkEmptyNodes(&change)
    change.outage = canClientsWrite || spec.replicas == 1 ? 0 : change.outage + 1
    if change.outage > TraceChange.longestOutage { violate("clients cannot write for \(change.outage) s of a change") }
    if progLog.status["recovery"]?.object != nil { violate("a recovery is offered while a change can be taken back") }
  }

  private mutating func lose(beside trying: KubernetesObject, _ change: inout TraceChange) {
    guard let loss = change.loss,
      let victim = votersPods.filter({ $0.name != trying.name }).randomElement(using: &random)
    else { return }
    change.loss = nil
    disturbances += 1
    tell("\(victim.name) is lost during the try of \(trying.name)")
    guard loss == .node, pods.count(where: { $0.nodeName == victim.nodeName }) == 1,
      let index = nodes.firstIndex(where: { $0.name == victim.nodeName }),
      claim(ofPod: trying.name).map({ nodes[index].volumes.contains($0.uid) }) == false
    else { return deletePod(victim.name, grace: 0) }
    setFault(.dead, of: index)
    change.deadNode = (index, time + Int64(TraceChange.longestOutage) + 3)
  }

  private mutating func checkEmptyNodes(_ change: inout TraceChange) {
    let occupied = Set((objects[.pod] ?? [:]).values.compactMap(\.nodeName))
    let claims = Set((objects[.persistentVolumeClaim] ?? [:]).values.map(\.uid))
    for node in nodes where storage != .zonal || node.zone == nil {
      let isEmpty = !occupied.contains(node.name) && !node.volumes.isDisjoint(with: claims)
      change.emptySince[node.name] = isEmpty ? change.emptySince[node.name] ?? time : nil
      if time - (change.emptySince[node.name] ?? time) >= TraceChange.lifeOfEmptyNode {
        violate("\(node.name) is empty, and is removed with its volume")
      }
    }
  }

  /// Checks a status that says that the log is ready.
  mutating func checkReady(_ status: LogStatus, _ builder: ObjectBuilder) {
    guard status.ready?.isTrue == true else { return }
    if status.readyGeneration == progLog.generation,
      let pod = pods.first(where: { $0.labels[TraceDemand.label] != spec.pods.labels[TraceDemand.label] })
    {
      violate("the log is ready for its generation, but \(pod.name) has another template")
    }
    guard let published = status.kafka?.listeners?.first?.bootstrapServers.flatMap({ HostPort($0) }) else { return }
    let advertised = pods.flatMap { ProgLogSpec.Listener.addresses(in: $0.spec) }.map(\.address)
    let nodePort = builder.listenerServices.first?.object.spec["ports"]?.array?.first?["nodePort"]?.integer
    if !advertised.contains(published) || nodePort != Int64(published.port) {
      violate("the published address \(published) does not work: the servers advertise \(advertised)")
    }
  }
}
