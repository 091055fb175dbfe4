import Basics
import KubernetesClient
import LogFormat
import ProgLogAPI
import ProgLogClient
import SwiftProtobuf
import Synchronization

@testable import Operator

/// The servers in the pods of an `InMemoryCluster`: each has its claim's disk, and together they are a Raft cluster as seen
/// from its admin API. Consensus itself is not played: a change is committed at once when a quorum of the voters runs.
final class InMemoryServers: MemberClient {
  /// The contents of a volume.
  struct Disk: Hashable {
    var incarnation: String
    var clusterID: String?
    /// The last entry that it has.
    var lastIndex: UInt64 = 0
  }

  struct Group: Hashable {
    var members: [ClusterMember]
    var leader: String?
    var term: UInt64 = 1
    var configurationIndex: UInt64 = 1
    /// Entries that a quorum has, and of which clients were told.
    var acknowledged: UInt64 = 1
    var clusterVersion = ClusterVersion.newest.rawValue
    var retention: RetentionReport? = RetentionReport()
    /// By name.
    var topics: [String: TopicDescription] = [:]
    /// Those that can be undeleted, by ID.
    var deletedTopics: [String: TopicDescription] = [:]
    /// How many topics were ever created; each gets another ID.
    var createdTopics = 0
  }

  struct State {
    /// By the uid of the claim.
    var disks: [String: Disk] = [:]
    /// By the name of the log.
    var groups: [String: Group] = [:]
    /// The settings that every server reports.
    var settings = ["acl-version": "2"]
    /// The files that each pod uses. A pod without an entry is of a release that does not report them.
    var fileVersions: [String: [ReloadedFile: String]] = [:]
    /// Whether the servers are of a release that has `OverrideFile`.
    var takesOverrides = true
    /// Pods that do not answer though they run.
    var mute: Set<String> = []
    /// The certificates that each pod has read, and from which version of the Secret.
    var readings: [String: (version: String, tls: NodeTLSReport?)] = [:]
    /// Changes that were carried out.
    var changes: [String] = []
    var violations: [String] = []
    /// The version that all servers support. A new cluster starts with it.
    var supportedVersion = ClusterVersion.newest.rawValue

    /// The group of `log`, the only log in most tests.
    var group: Group? {
      get { groups["log"] }
      set { groups["log"] = newValue }
    }
  }

  /// Such as `log` of `log-0`.
  static func log(of pod: String) -> String { String(pod[..<(pod.lastIndex(of: "-") ?? pod.endIndex)]) }

  private static func address(of pod: String) -> String { "\(pod).log-headless:8400" }

  let cluster: InMemoryCluster

  init(_ cluster: InMemoryCluster) { self.cluster = cluster }

  var changes: [String] { cluster.serverState.withLock { $0.changes } }
  var group: Group? { cluster.serverState.withLock { $0.group } }
  var violations: [String] { cluster.serverState.withLock { $0.violations } }

  func mute(_ pods: Set<String>) { cluster.serverState.withLock { $0.mute = pods } }

  /// Time passes among the servers: elections, replication, and records from clients.
  func advance() {
    let running = runningDisks()
    readCertificates(running.keys.sorted())
    cluster.serverState.withLock { state in
      for (pod, uid) in running where state.disks[uid] == nil {
        state.disks[uid] = Disk(incarnation: "incarnation of \(pod) on \(uid)")
      }
      for (log, group) in state.groups { state.groups[log] = state.advanced(group, running) }
    }
  }

  /// As kubelet brings the Secret to the pods that run.
  private func readCertificates(_ pods: [String]) {
    guard let secret = cluster[.secret, Names.serverSecret("log")] else { return }
    for pod in pods {
      let known = cluster.serverState.withLock { $0.readings[pod]?.version }
      guard known != secret.resourceVersion, let reading = Reading(secret, pod: pod) else { continue }
      cluster.serverState.withLock { $0.readings[pod] = (secret.resourceVersion, reading.report(of: pod).tls) }
    }
  }

  // MARK: MemberClient

  func topicSizes(at member: MemberEndpoint) async throws(MemberError) -> [String: UInt64] {
    ["log": 1 << 20, "shop.orders": 500 << 20, "audit": 20 << 20, "clicks": 300 << 20]
  }

  func report(of member: MemberEndpoint) async -> MemberAnswer { answer(of: member.pod) }

  func answer(of pod: String) -> MemberAnswer {
    let running = runningDisks()
    return cluster.serverState.withLock { state in
      guard let uid = running[pod] else { return .silent("connection refused") }
      guard !state.mute.contains(pod) else { return .silent("no answer within 2 seconds") }
      let disk = state.disks[uid] ?? Disk(incarnation: "incarnation of \(pod) on \(uid)")
      state.disks[uid] = disk
      var report = NodeReport(
        identity: NodeIdentity(name: pod, incarnation: disk.incarnation), address: Self.address(of: pod))
      report.settings = state.settings
      report.fileVersions = state.fileVersions[pod] ?? [:]
      report.tls = state.readings[pod]?.tls
      report.clusterID = disk.clusterID
      report.supportedVersion = state.supportedVersion
      guard disk.clusterID != nil, let group = state.groups[Self.log(of: pod)] else { return .report(report) }
      report.term = group.term
      report.clusterVersion = group.clusterVersion
      report.retention = group.retention
      report.lastIndex = disk.lastIndex
      report.flushedIndex = disk.lastIndex
      report.commitIndex = min(disk.lastIndex, group.acknowledged)
      report.endOffset = disk.lastIndex
      report.configurationIndex = group.configurationIndex
      report.isConfigurationCommitted = true
      report.leaderName = group.leader
      report.state = group.leader == pod ? .leader : .follower
      report.members = group.members.map { member in
        var member = member
        member.address = Self.address(of: member.identity.name)
        member.isLeader = member.identity.name == group.leader
        let disk = running[member.identity.name].flatMap { state.disks[$0] }
        let isLive = disk?.incarnation == member.identity.incarnation
        let matched = isLive ? disk?.lastIndex ?? 0 : 0
        member.progress = MemberProgress(
          matchIndex: matched, lag: group.acknowledged - min(matched, group.acknowledged), inflightBytes: 0,
          isActive: isLive, isReplicating: isLive && matched > 0)
        return member
      }
      return .report(report)
    }
  }

  func carryOut(_ change: Step.MembershipChange, at member: MemberEndpoint) async throws(MemberError) {
    try carryOut(change)
  }

  func topics(at member: MemberEndpoint) async throws(MemberError) -> [TopicDescription] {
    cluster.serverState.withLock { state in
      (state.groups[Self.log(of: member.pod)]?.topics.values).map { $0.sorted { $0.name < $1.name } } ?? []
    }
  }

  func deletedTopics(at member: MemberEndpoint) async throws(MemberError) -> [DeletedTopic] {
    cluster.serverState.withLock { $0.groups[Self.log(of: member.pod)]?.deletedTopics ?? [:] }.values.map { topic in
      DeletedTopic.with {
        $0.name = topic.name
        $0.id = topic.id
        $0.partitions = UInt32(topic.partitions.count)
        $0.remainingMilliseconds = 60_000
      }
    }
  }

  func carryOut(_ change: TopicPlan.Change, at leader: MemberEndpoint) async throws(MemberError) {
    cluster.serverState.withLock { state in
      state.groups[Self.log(of: leader.pod)]?.carryOut(change)
      state.changes.append("\(change)")
    }
  }

  func carryOut(_ change: Step.MembershipChange) throws(MemberError) {
    let running = runningDisks()
    let error = cluster.serverState.withLock { $0.carryOut(change, running) }
    if let error { throw error }
  }

  /// Pods that run, with the uid of their claim.
  func runningDisks() -> [String: String] {
    cluster.state.withLock { state in
      var result: [String: String] = [:]
      for pod in state.all(.pod, nil) where !pod.isBeingDeleted && pod.status["phase"]?.string == "Running" {
        let claim = InMemoryCluster.Subject(
          type: .persistentVolumeClaim, key: ObjectKey(namespace: pod.namespace, name: "data-\(pod.name)"))
        result[pod.name] = state.objects[claim]?.uid
      }
      return result
    }
  }
}

extension InMemoryServers.Group {
  mutating func carryOut(_ change: TopicPlan.Change) {
    switch change {
    case .create(let spec, let owner):
      createdTopics += 1
      topics[spec.topic] = TopicDescription(
        name: spec.topic, id: "id-\(createdTopics)", partitions: [], retention: spec.retention
      )
      .with(partitions: spec.partitions, cleanup: spec.cleanup(), owner: owner.text)
      topics[spec.topic]?.config = [:]
    case .alter(let name, let count, let retention):
      topics[name] = topics[name]?.with(partitions: count, retention: retention)
    case .setOwner(let name, let owner):
      topics[name] = topics[name]?.with(owner: owner.text)
    case .setCleanup(let name, let cleanup): topics[name] = topics[name]?.with(cleanup: cleanup)
    case .setConfig(let name, let config): topics[name]?.config?.merge(config) { $1 }
    case .delete(let name, let id): if topics[name]?.id == id { delete(name) }
    }
  }

  mutating func delete(_ name: String) {
    if let topic = topics.removeValue(forKey: name) { deletedTopics[topic.id] = topic }
  }

  mutating func undelete(_ id: String, as name: String) {
    topics[name] = deletedTopics.removeValue(forKey: id)?.with(name: name)
  }
}

extension TopicDescription {
  /// Returns a copy with the given values; nil keeps the current one.
  func with(
    name: String? = nil, partitions count: Int? = nil, retention: TopicRetention? = nil, cleanup: TopicCleanup? = nil,
    owner: String? = nil
  ) -> TopicDescription {
    var topic = TopicDescription(
      name: name ?? self.name, id: id,
      partitions: count.map { Array(repeating: Partition(offsets: 0..<0, appendedBytes: 0), count: $0) } ?? partitions,
      retention: retention ?? self.retention, cleanup: cleanup ?? self.cleanup, owner: owner ?? self.owner)
    (topic.config, topic.mirror) = (config, mirror)
    return topic
  }
}

extension InMemoryServers.State {
  /// Elections and replication of one log.
  fileprivate mutating func advanced(
    _ group: InMemoryServers.Group, _ running: [String: String]
  ) -> InMemoryServers.Group {
    var group = group
    let live = group.members.filter { member in
      running[member.identity.name].flatMap { disks[$0] }?.incarnation == member.identity.incarnation
    }
    let voters = group.members.filter { $0.role == .voter }
    let liveVoters = live.filter { $0.role == .voter }
    if liveVoters.count <= voters.count / 2 {
      group.leader = nil
    } else {
      if !liveVoters.contains(where: { $0.identity.name == group.leader }) {
        // Who has all that was acknowledged can lead; a quorum always has such a one.
        let able = liveVoters.filter { voter in
          running[voter.identity.name].flatMap { disks[$0] }.map { $0.lastIndex >= group.acknowledged } ?? false
        }
        group.leader = able.first?.identity.name
        group.term += 1
        if able.isEmpty {
          violations.append("acknowledged entries are on none of the voters that are left")
        }
      }
      if group.leader != nil {
        group.acknowledged += 1
        for member in live {
          if let uid = running[member.identity.name] { disks[uid]?.lastIndex = group.acknowledged }
        }
      }
    }
    return group
  }

  mutating func carryOut(
    _ change: Step.MembershipChange, _ running: [String: String]
  ) -> MemberError? {
    func refuse(_ text: String, mayPass: Bool = false) -> MemberError {
      MemberError(description: text, mayPass: mayPass)
    }
    let log = InMemoryServers.log(of: change.pod)
    if case .bootstrap(let pod, let id) = change {
      guard let uid = running[pod], let disk = disks[uid] else { return refuse("\(pod) is gone", mayPass: true) }
      guard disk.clusterID == nil else { return refuse("already in a cluster") }
      if groups[log] != nil { violations.append("a second cluster was begun") }
      disks[uid]?.clusterID = id
      disks[uid]?.lastIndex = 1
      let identity = NodeIdentity(name: pod, incarnation: disk.incarnation)
      groups[log] = InMemoryServers.Group(
        members: [ClusterMember(identity: identity, address: "", role: .voter)], leader: pod,
        clusterVersion: supportedVersion)
      changes.append("bootstrap \(pod)")
      return nil
    }
    if case .overrideFiles(let files, let pod) = change {
      guard takesOverrides else { return refuse("UNIMPLEMENTED") }
      for (file, parts) in files {
        let hash = ContentHash(parts.map { Array($0.utf8) }).description
        fileVersions[pod]?[file] = file == .passwords ? ReloadedFile.version(ofPasswords: parts[0].utf8) : hash
      }
      changes.append("override the files of \(pod)")
      return nil
    }
    if case .recover(let pod, let claim) = change { return recover(at: pod, claim, running) }
    guard var group = groups[log], let leader = group.leader, running[leader] != nil else {
      return refuse("there is no leader", mayPass: true)
    }
    guard change.pod == leader else { return refuse("not the leader", mayPass: true) }
    switch change {
    case .bootstrap, .recover, .overrideFiles: preconditionFailure("\(change) needs no leader")
    case .add(let identity, _, _):
      guard !group.members.contains(where: { $0.identity.name == identity.name }) else { return refuse("is a member") }
      group.members.append(ClusterMember(identity: identity, address: "", role: .learner))
      if let uid = running[identity.name], disks[uid]?.incarnation == identity.incarnation {
        let clusterID = running[leader].flatMap { disks[$0]?.clusterID }
        disks[uid]?.clusterID = clusterID
      }
      changes.append("add \(identity.name)")
    case .promote(let name, _):
      guard let index = group.members.firstIndex(where: { $0.identity.name == name }) else { return refuse("none") }
      let disk = running[name].flatMap { disks[$0] }
      if (disk?.lastIndex ?? 0) + 1 < group.acknowledged { return refuse("not caught up", mayPass: true) }
      group.members[index].role = .voter
      changes.append("promote \(name)")
    case .remove(let name, _):
      if name == leader { violations.append("the leader was removed while it led") }
      group.members.removeAll { $0.identity.name == name }
      changes.append("remove \(name)")
    case .transferLeadership(let name, _):
      guard let name, group.members.contains(where: { $0.identity.name == name && $0.role == .voter }),
        running[name] != nil
      else { return refuse("cannot take over", mayPass: true) }
      group.leader = name
      group.term += 1
      changes.append("transfer to \(name)")
      groups[log] = group
      return nil
    case .setHold(let until, _):
      groups[log]?.retention = RetentionReport(hold: .init(.requested, until: until), isHeld: true)
      changes.append("hold")
      return nil
    case .endHold(let until, _):
      groups[log]?.retention = RetentionReport(hold: .init(.resumed, until: until))
      changes.append("resume")
      return nil
    case .raiseVersion(let version, let members, _):
      let supported = group.members.allSatisfy { members[$0.identity].map { $0 >= version } ?? false }
      guard supported, version <= supportedVersion else { return refuse("not all members support it") }
      group.clusterVersion = version
      changes.append("raise the version to \(version)")
      groups[log] = group
      return nil
    }
    group.configurationIndex += 1
    groups[log] = group
    return nil
  }

  /// One server goes on alone; what it has is all that there is.
  private mutating func recover(
    at pod: String, _ claim: Step.RecoveryClaim, _ running: [String: String]
  ) -> MemberError? {
    guard let uid = running[pod], let disk = disks[uid], let group, group.leader == nil,
      disk.clusterID == claim.clusterID, disk.lastIndex == claim.lastIndex
    else { return MemberError(description: "\(pod) is not what was looked at", mayPass: false) }
    disks[uid]?.clusterID = claim.newClusterID
    let identity = NodeIdentity(name: pod, incarnation: disk.incarnation)
    self.group = InMemoryServers.Group(
      members: [ClusterMember(identity: identity, address: "", role: .voter)], leader: pod, term: group.term + 1,
      configurationIndex: group.configurationIndex + 1, acknowledged: disk.lastIndex,
      clusterVersion: group.clusterVersion)
    changes.append("recover \(pod)")
    return nil
  }
}
