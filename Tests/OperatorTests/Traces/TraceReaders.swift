import KubernetesClient
import ProgLogClient

@testable import Operator

/// Readers, the pods and claims that the operator creates for them, and the scheduler's spread constraints.
extension TraceWorld {
  var votersPods: [KubernetesObject] { pods.filter { Names.ordinal($0.name, of: Self.name) ?? 0 < spec.replicas } }

  mutating func drawReaders() {
    let count = spec.replicas > 1 ? [0, 1, 1, 2].randomElement(using: &random) ?? 0 : 0
    let own: JSONValue = chance(50) ? [:] : ["resources": ["requests": ["cpu": "1"]]]
    edit(.progLog, Self.name) {
      $0["spec"]?["readers"] = .integer(Int64(count))
      $0["spec"]?["readerPods"] = own
    }
    disturbances += 1
    tell("there are to be \(count) readers with \(own)")
  }

  mutating func create(_ desired: DesiredObject) -> TraceAnswer {
    let object = desired.object
    guard self[desired.type, object.name] == nil else { return .refused }
    if object.isPlaceholder {
      put(.pod, object.name, object.content)
    } else if desired.type == .pod {
      makePod(object.name, object.content)
    } else {
      makeClaim(object.name, object.content)
    }
    return self[desired.type, object.name].map { .stored($0, desired.type) } ?? .refusedForGood
  }

  mutating func handOver(to owners: [JSONValue], at version: String, _ request: TraceRequest) -> TraceAnswer {
    guard var pod = self[.pod, request.step.object.name], pod.resourceVersion == version else { return .refused }
    if !owners.isEmpty, !isExcused(request), raft?.voters.contains(where: { $0.identity.name == pod.name }) == true {
      violate("\(pod.name), a voter, leaves the StatefulSet")
    }
    pod.content["metadata"]?["ownerReferences"] = .array(owners)
    return .stored(put(.pod, pod.name, pod.content), .pod)
  }

  mutating func deleteReader(_ uid: String, _ request: TraceRequest) -> TraceAnswer {
    let name = request.step.object.name
    guard (self[.pod, name]?.uid ?? uid) == uid else { return .refused }
    if self[.pod, name].map(isUp) == true, request.resource.spec["hibernated"] != true, !isExcused(request),
      raft?.members.contains(where: { $0.identity.name == name }) == true
    {
      violate("the pod of \(name), a member, is deleted")
    }
    deletePod(name, grace: self[.pod, name]?.isPlaceholder == true ? 0 : 1)
    return .deleted(.pod, ObjectKey(namespace: Self.identity.namespace, name: name), uid: uid)
  }

  /// The nodes of the other pods that a constraint counts.
  func nodes(countedBy constraint: JSONValue?, beside pod: String) -> [String] {
    pods.filter { $0.name != pod && constraint?["labelSelector"]?.selectsPod($0.name) != false }.compactMap(\.nodeName)
  }

  /// Whether a constraint over nodes with a skew of one lets a pod onto a node.
  func allows(_ constraint: JSONValue?, _ pod: String, on node: TraceNode) -> Bool {
    guard constraint?["whenUnsatisfiable"] == "DoNotSchedule" else { return true }
    let taken = nodes(countedBy: constraint, beside: pod)
    return nodes.allSatisfy { other in taken.count { $0 == node.name } <= taken.count { $0 == other.name } }
  }
}

extension Trace {
  /// A person makes the spreading strict, wherever the pods are, and replaces a voter.
  func spreadStrictly(_ world: inout TraceWorld, _ history: inout TraceHistory, _ subjects: inout [TraceOperator]) {
    guard world.canClientsWrite, world.spec.readers > 0, subjects.allSatisfy({ !$0.isServing || $0.left.isEmpty })
    else { return }
    func wait() {
      for _ in 0..<20 {
        for _ in 0..<3 { tick(&world, &history) }
        pass(&subjects, &world, history)
      }
    }
    let strict: JSONValue = [
      "maxSkew": 1, "topologyKey": .string(Names.hostLabel), "whenUnsatisfiable": "DoNotSchedule",
      "labelSelector": ["matchLabels": [Names.instanceLabel: .string(TraceWorld.name)]],
    ]
    TraceFaults.heal(&world)
    world.edit(.progLog, TraceWorld.name) {
      $0["spec"]?["topologySpreadConstraints"] = [strict]
      $0["spec"]?["rolloutDeadline"] = TraceDemand.deadline
    }
    world.isTryingChange = true
    finish(&world, &history, &subjects)
    world.isTryingChange = false
    if let pod = world.pods.first(where: { $0.unschedulableSince != nil }) {
      world.violate("\(pod.name) was stopped, and its constraint keeps it out")
    }
    guard subjects.allSatisfy({ !$0.left.contains { $0.reason == .changeTakenBack } }) else { return }
    let claim = world.claim(ofPod: "log-0")?.uid
    world.requestReplacement(of: "log-0")
    wait()
    let homes = world.votersPods.map(\.nodeName)
    if world.claim(ofPod: "log-0")?.uid != claim, world.nodes.count >= homes.count,
      let home = world[.pod, "log-0"]?.nodeName,
      homes.count(where: { $0 == home }) > 1
    {
      world.violate("a new voter shares its node with another in spite of a strict constraint")
    }
  }
}
