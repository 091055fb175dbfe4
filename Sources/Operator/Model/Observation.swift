import KubernetesClient
import ProgLogClient

/// The observed state of one ProgLog and its objects at one moment; all that a plan may depend on.
struct Observation: Sendable, Hashable {
  var resource: KubernetesObject
  /// Every object that has a name which we need, ours or not, and every object that bears the ProgLog's labels.
  var objects: [ObjectReference: KubernetesObject] = [:]
  /// Objects that were looked up and do not exist. Those that the operator may not read are not among them.
  var absent: Set<ObjectReference> = []
  /// The answer of each pod's server, by pod name. A pod that is missing here is not running, and was not asked.
  var answers: [String: MemberAnswer] = [:]
  /// The reports of servers whose pods are being deleted. No quorum counts on them, but without a kubelet they run on, and may lead.
  var terminating: [String: NodeReport] = [:]
  /// Steps that were refused a moment ago and are not to be tried again yet, in the words of whoever refused them.
  var refusals: [Step.Action: String] = [:]
  /// Why Kubernetes would make no pod of the StatefulSet's template, if it was asked; see `PodTrial`.
  var podRefusal: String?
  /// The kubelet's warnings about each pod that it has not started, by pod name, the newest first.
  var podWarnings: [String: [String]] = [:]
  /// Whether a change of the pods that no person has asked for may be made now.
  var turn = RolloutTurns.Turn.none
  /// In seconds since 1970; certificates end at some time.
  var time: Int64 = 0
  /// The features that the API server supports.
  var capabilities = Capabilities()
  /// The API server's support for each kind of route that was listed.
  var routeSupport: [RouteKind: KindSupport] = [:]
  /// The same for cert-manager's Certificates; nil unless the spec names an issuer.
  var certificateSupport: KindSupport?
  /// Some of the nodes that a server might move to. They are read only while one should or may have to.
  var otherNodes: [NodeState] = []
  /// The nodes of the servers, by name. A node that the operator may not read is missing.
  var nodes: [String: NodeState] = [:]
  var volumeAccess = VolumeAccess.untried
  /// The PersistentVolumes that are kept for this log, or for an earlier one of its name; see `KeptVolume`.
  var keptVolumes: [KubernetesObject] = []
  /// The PersistentVolumes without a claim. They are read only while a server may need one.
  var freeVolumes: [KubernetesObject] = []
  var memory = ReplacementMemory()

  /// Whether the operator may list PersistentVolumes, which is an optional right.
  enum VolumeAccess { case untried, granted, denied }

  var identity: Identity { Identity(resource) }

  subscript(type: ResourceType, name: String) -> KubernetesObject? {
    get { objects[ObjectReference(type: type, name: name)] }
    set { objects[ObjectReference(type: type, name: name)] = newValue }
  }

  /// In the ProgLog's namespace. What somebody gives its labels in another one is none of it.
  func all(_ type: ResourceType) -> [KubernetesObject] {
    objects.compactMap { $0.type == type && $0.namespace == nil ? (name: $1.name, object: $1) : nil }
      .sorted { $0.name < $1.name }.map(\.object)
  }

  /// The resources of one type that teams have created for the log, in any namespace, oldest first.
  func ofTeams(_ type: ResourceType) -> [KubernetesObject] {
    objects.compactMap { $0.type == type ? $1 : nil }.sorted(by: KubernetesObject.isOlder)
  }

  var statefulSet: KubernetesObject? { self[.statefulSet, Names.statefulSet(resource.name)] }

  /// Pods that are or were made by our StatefulSet, and those of readers. One without a controller is being handed from one StatefulSet to the next.
  var pods: [KubernetesObject] {
    all(.pod).filter { pod in
      Names.ordinal(pod.name, of: resource.name) != nil && isOurs(pod)
    }
  }

  func pod(_ ordinal: Int) -> KubernetesObject? {
    guard let pod = self[.pod, Names.pod(resource.name, ordinal)], isOurs(pod) else { return nil }
    return pod
  }

  /// Takes the answers of all running pods.
  mutating func record(_ all: [String: MemberAnswer]) {
    for (pod, answer) in all {
      if self[.pod, pod]?.isBeingDeleted != true {
        answers[pod] = answer
      } else if answer.report?.identity.name == pod {
        terminating[pod] = answer.report
      }
    }
  }

  private func isOurs(_ pod: KubernetesObject) -> Bool {
    guard let owner = pod.controllerUID else { return pod.labels[Names.instanceLabel] == resource.name }
    return owner == statefulSet?.uid || pod.isInReaderSet
  }
}

/// A server's report on itself and its cluster, or the reason why it gave none.
enum MemberAnswer: Sendable, Hashable {
  case report(NodeReport)
  case silent(String)

  var report: NodeReport? { if case .report(let report) = self { report } else { nil } }
}

extension KubernetesObject {
  /// The status of one of its conditions: `True`, `False` or `Unknown`.
  func condition(_ type: String) -> JSONValue? {
    status["conditions"]?.array?.first { $0["type"]?.string == type }
  }

  /// Whether a person wants to work on the log undisturbed. Whatever does not say no says yes: who writes `True` or `yes` means it.
  var isPaused: Bool {
    annotations[Names.pausedAnnotation].map { !["", "false", "f", "no", "n", "off", "0"].contains($0.lowercased()) }
      ?? false
  }

  /// The time since which no node could be found for this pod, in seconds since 1970.
  var unschedulableSince: Int64? {
    guard let scheduled = condition("PodScheduled"), scheduled["reason"]?.string == "Unschedulable" else { return nil }
    return scheduled.transitionSeconds
  }

  /// As RFC 3339.
  var creationTime: String? { metadata["creationTimestamp"]?.string }

  /// In seconds since 1970.
  var creationSeconds: Int64? { creationTime.flatMap(OperatorClock.seconds(of:)) }

  /// When this pod became ready or unready, in seconds since 1970.
  var readinessChange: Int64? { condition("Ready")?.transitionSeconds ?? creationSeconds }

  static func isOlder(_ one: KubernetesObject, _ other: KubernetesObject) -> Bool {
    (one.creationTime ?? "", one.namespace, one.name) < (other.creationTime ?? "", other.namespace, other.name)
  }

  /// The status of this pod's server container.
  var serverStatus: JSONValue? { status["containerStatuses"]?.array?.first(where: \.isServer) }

  var templateMark: String? { labels[Names.templateLabel] }

  /// Whether this StatefulSet's controller has seen its latest template; its status speaks of an older one before.
  var isSeenByController: Bool { (status["observedGeneration"]?.integer ?? 0) >= generation }

  var isReady: Bool { !isBeingDeleted && condition("Ready")?["status"]?.string == "True" }
}

extension JSONValue {
  /// Whether this container, or this entry in a pod's container statuses, is the server's.
  var isServer: Bool { self["name"].map { $0.string == Names.container } ?? true }

  /// The image of the server's container in this pod's spec, ignoring sidecars.
  var serverImage: JSONValue? { self["containers"]?.array?.first { $0["name"]?.string == Names.container }?["image"] }

  /// The `lastTransitionTime` of a condition, in seconds since 1970.
  var transitionSeconds: Int64? { self["lastTransitionTime"]?.string.flatMap(OperatorClock.seconds(of:)) }
}
