import KubernetesClient
import ProgLogClient
import TestSupport

@testable import Operator

/// A log and what it runs on, as a value: the objects that cost records when they are handled wrongly, the servers in the pods as
/// a Raft cluster is seen from outside, and what was done to both. Time goes in steps of a second.
struct TraceWorld {
  typealias Objects = [ResourceType: [String: KubernetesObject]]

  /// The process in a pod.
  struct Process {
    /// Nil: its image cannot be had, or no node takes it.
    var startsAt: Int64?
    /// The time from which the container is up; in the future after a crash.
    var isUpFrom: Int64 = 0
    var failsProbe = false
    /// The time at which the process exits, if its pod is being deleted.
    var endsAt: Int64?
    /// Whoever leads finds out about an end a moment later.
    var seenUpAt: Int64 = -10
  }

  /// The contents of a volume.
  struct Disk {
    var incarnation: String
    var clusterID: String?
    var lastIndex: UInt64 = 0
    /// Entries a second that it takes; nil: as they come.
    var rate: UInt64?
    var members: [ClusterMember] = []
    var configurationIndex: UInt64 = 0
  }

  struct Raft {
    /// In force, committed or not (thesis §4.1).
    var members: [ClusterMember]
    var committed: [ClusterMember]
    var configurationIndex: UInt64 = 1
    /// When the change in flight can be committed; nil: there is none.
    var commitsAt: Int64?
    /// The leader that was lost with a change in flight which nobody else has.
    var soleHolder: NodeIdentity?
    var leader: NodeIdentity?
    var term: UInt64 = 1
    var lastIndex: UInt64 = 1
    /// Clients were told of entries up to here.
    var acknowledged: UInt64 = 1
    var transfer: (to: NodeIdentity, at: Int64)?

    var voters: [ClusterMember] { members.filter { $0.role == .voter } }
    var quorum: Int { voters.count / 2 + 1 }

    mutating func revert() {
      members = committed
      commitsAt = nil
      configurationIndex += 1
    }
  }

  static let name = "log"
  static let identity = ObjectKey(namespace: "default", name: name)
  /// Storage classes that give no volumes: one is misspelled, and the other's provisioner does not run.
  static let missingClass = "standrad"
  /// The field of the spec in which people make mistakes.
  static let invalidField = "podAnnotations"
  static let badClasses = [missingClass, "unprovisioned"]

  var random: SeededGenerator
  var time: Int64 = 0
  var objects: Objects = [.progLog: [:], .statefulSet: [:], .pod: [:], .persistentVolumeClaim: [:]]
  var revision: Int64 = 100
  /// The revision of the last change of each type.
  var versions: [ResourceType: Int64] = [:]
  /// By the uids of pods.
  var processes: [String: Process] = [:]
  /// By the uids of claims.
  var disks: [String: Disk] = [:]
  var raft: Raft?
  /// Pods whose servers run and do not answer the operator.
  var mute: Set<String> = []
  /// Pods whose servers answer the operator, and do not hear the leader.
  var isolated: Set<String> = []
  /// Requests that take effect later than their answer, or than the lack of one.
  var delayed: [(at: Int64, request: TraceRequest)] = []
  var bootstraps = 0
  /// Counts what others did that the operator cannot have known of: what it decided before is not held against it.
  var disturbances = 0
  /// Installations of the operator whose processes run, and when each has renewed its Lease last.
  var installations: Set<Installation> = []
  var renewals: [Installation: Int64] = [:]
  /// The one that took the last step.
  var lastToAct: Installation?
  /// Volumes were lost, so entries may be.
  var hasLostVolumes = false
  /// Nil: the log has no grants, topics or users.
  var teams: TraceTeams?
  var queues: TraceQueues?
  /// Nil: the volumes never fill.
  var space: TraceSpace?
  /// Empty: the pods run without being scheduled.
  var nodes: [TraceNode] = []
  var admission: Set<TraceAdmission> = []
  var storage = TraceStorage.local
  /// Whether the operator has the rights to PersistentVolumes.
  var grantsVolumes = true
  /// The UID of the claim that each volume had last, which is its key in `disks`.
  var lastClaims: [String: String] = [:]

  /// The annotation in which the operator keeps its `Fallback`.
  var fallback: String?
  var isTryingChange = false
  var change: TraceChange?

  var violations: [String] = []
  var transcript: [String] = []
  let isVerbose: Bool
  let templateHash = TraceMemo { (template: JSONValue) in String(Fingerprint(template).text.prefix(10)) }
  private let readSpec = TraceSpecReader()

  init(seed: UInt64, isVerbose: Bool = false) {
    random = SeededGenerator(seed: seed)
    self.isVerbose = isVerbose
    let replicas: JSONValue = [1, 3, 3, 5].randomElement(using: &random) ?? 3
    put(
      .progLog, Self.name,
      [
        "spec": [
          "replicas": replicas, "image": "logd:1", "tls": ["mode": "Disabled"], "storage": ["size": "1Gi"],
          "nodeSelector": ["disk": "ssd"], "exposeWithoutTLS": true, "rolloutSettlingTime": "2s",
        ]
      ])
  }

  mutating func tell(_ text: @autoclosure () -> String) {
    if isVerbose { transcript.append("\(time)s \(text())") }
  }

  mutating func violate(_ text: String) {
    violations.append(text)
    tell("VIOLATION: \(text)")
  }

  mutating func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }

  // MARK: Objects

  subscript(type: ResourceType, name: String) -> KubernetesObject? { objects[type]?[name] }

  var progLog: KubernetesObject { self[.progLog, Self.name] ?? KubernetesObject([:]) }
  var statefulSet: KubernetesObject? { self[.statefulSet, Self.name] }
  /// The pods of the servers.
  var pods: [KubernetesObject] {
    (objects[.pod] ?? [:]).filter { !$0.value.isPlaceholder }.sorted { $0.key < $1.key }.map(\.value)
  }
  /// The valid part of the spec.
  var spec: ProgLogSpec { (try? readSpec(progLog.spec.setting(Self.invalidField, .none))) ?? ProgLogSpec() }

  /// - Parameter name: `NAMESPACE/NAME` for the resources of teams.
  @discardableResult
  mutating func put(_ type: ResourceType, _ name: String, _ content: JSONValue) -> KubernetesObject {
    let old = self[type, name]
    let content = admitted(content, type, isNew: old == nil)
    if let old, old.content == content { return old }
    revision += 1
    var object = KubernetesObject(content)
    var metadata = object.metadata
    let slash = name.utf8.firstIndex(of: UInt8(ascii: "/"))
    metadata["name"] = .string(slash.map { String(name[$0...].dropFirst()) } ?? name)
    metadata["namespace"] = .string(slash.map { String(name[..<$0]) } ?? Self.identity.namespace)
    metadata["uid"] = .string(old?.uid ?? "uid-\(revision)")
    metadata["resourceVersion"] = .string("\(revision)")
    metadata["generation"] = .integer(old.map { $0.spec == object.spec ? $0.generation : $0.generation + 1 } ?? 1)
    if old == nil, !nodes.isEmpty || space != nil, [.pod, .persistentVolumeClaim].contains(type) {
      metadata["creationTimestamp"] = timestamp
    }
    object.content["metadata"] = metadata
    objects[type]?[name] = object
    versions[type] = revision
    return object
  }

  mutating func edit(_ type: ResourceType, _ name: String, _ change: (inout JSONValue) -> Void) {
    guard var content = self[type, name]?.content else { return }
    change(&content)
    put(type, name, content)
  }

  mutating func remove(_ type: ResourceType, _ name: String) {
    objects[type]?[name] = nil
    revision += 1
    versions[type] = revision
  }

  mutating func markDeleted(_ type: ResourceType, _ name: String) {
    edit(type, name) { $0["metadata"]?["deletionTimestamp"] = "now" }
  }

  /// As its node or a person, at once or with the time that it takes to stop.
  mutating func deletePod(_ name: String, grace: Int64) {
    guard let pod = self[.pod, name], !pod.isBeingDeleted || grace == 0 else { return }
    if grace == 0 {
      remove(.pod, name)
      processes[pod.uid] = nil
    } else {
      markDeleted(.pod, name)
      processes[pod.uid]?.endsAt = time + grace
    }
  }

  // MARK: Operators

  func lease(of installation: Installation) -> KubernetesObject? {
    renewals[installation].map { renewal in
      KubernetesObject(["spec": ["leaseDurationSeconds": 15, "renewTime": .string("\(renewal)")]])
    }
  }

  /// Two that serve a log in turns undo each other's work for ever.
  mutating func act(_ installation: Installation) {
    if let last = lastToAct, last != installation, installations.contains(last) {
      violate("\(installation) acts on the log that \(last) serves")
    }
    lastToAct = installation
  }

  // MARK: Who runs

  func isUp(_ pod: KubernetesObject) -> Bool {
    let node = node(of: pod)
    guard node?.hasKubelet == false ? node?.fault == .deadKubelet : !pod.isBeingDeleted,
      pod.status["phase"]?.string == "Running", let process = processes[pod.uid]
    else { return false }
    return process.isUpFrom <= time
  }

  func claim(ofPod pod: String) -> KubernetesObject? { self[.persistentVolumeClaim, "\(Names.dataVolume)-\(pod)"] }

  /// The uid of the claim of a server that runs.
  func disk(ofRunning pod: String) -> String? {
    guard let object = self[.pod, pod], isUp(object) else { return nil }
    return claim(ofPod: pod)?.uid
  }

  func isLive(_ identity: NodeIdentity) -> Bool {
    disk(ofRunning: identity.name).flatMap { disks[$0] }?.incarnation == identity.incarnation
  }

  func isCaughtUp(_ member: ClusterMember) -> Bool {
    guard let raft, isLive(member.identity), let disk = disk(ofRunning: member.identity.name).flatMap({ disks[$0] })
    else { return false }
    return disk.lastIndex + ClusterState.caughtUpLag >= raft.lastIndex && !isFull(member.identity.name)
  }

  var hasWorkingQuorum: Bool { raft.map { $0.leader.map(isLive) == true && caughtUp() >= $0.quorum } ?? false }

  /// Voters in force that run and have what matters, but for some.
  func caughtUp(without name: String? = nil) -> Int {
    raft?.voters.count { $0.identity.name != name && isCaughtUp($0) } ?? 0
  }
}

extension KubernetesObject {
  var isPlaceholder: Bool { metadata[path: "labels", Names.placeholderLabel]?.string != nil }
}
