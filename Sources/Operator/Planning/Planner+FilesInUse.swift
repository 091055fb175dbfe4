import Basics
import KubernetesClient
import ProgLogAPI
import ProgLogClient

/// Writing a ConfigMap or a Secret changes no server yet. A resource is ready when the servers report that they use the files.
extension Planner {
  /// A kubelet has updated the files by then without being asked, even with a cache of a minute. In seconds.
  private static let reloadTimeout: Int64 = 180

  /// - Parameter steps: the rest of the plan.
  func filesInUse(_ contents: Assessment.Contents, beside steps: [Step]) -> [Step] {
    let situation = contents.situation
    // Servers of earlier releases do not report their files.
    let reports = situation.observation.pods.compactMap { situation.report(of: $0.name) }
    guard reports.contains(where: { !$0.fileVersions.isEmpty }) else { return [] }
    let sources = [
      ObjectReference(type: .configMap, name: Names.configMap(situation.name)),
      ObjectReference(type: .secret, name: Names.serverSecret(situation.name)),
      ObjectReference(type: .secret, name: Names.loginSecret(situation.name)),
    ]
    if let unwritten = steps.first(where: { sources.contains($0.object) && !$0.isWaiting && !$0.isRefused }) {
      return newUsers(situation, waitFor: "\(unwritten.object) is not up to date yet")
    }
    let expected = Self.fileVersions(situation)
    let pods = situation.wanted.compactMap(situation.pod).filter { !$0.isBeingDeleted }
    let waits =
      pods.compactMap { step(for: $0, expected, contents) }
      + situation.observation.pods.compactMap { override(for: $0, expected, situation) }
    let silent = pods.first { $0.isReady && situation.cluster.silent[$0.name] != nil }
    guard let pod = waits.first?.object.name ?? silent?.name else { return [] }
    return waits + newUsers(situation, waitFor: "Pod \(pod) has not reported yet that it uses the current rules")
  }

  private func step(
    for pod: KubernetesObject, _ expected: [ReloadedFile: String], _ contents: Assessment.Contents
  ) -> Step? {
    let situation = contents.situation
    let reference = situation.reference(pod: pod.name)
    guard let report = situation.cluster.reports[pod.name] else {
      // One lost answer must not make the log ready.
      guard pod.isReady, wasWaitedFor(reference, situation) else { return nil }
      return pending(.configurationPending, reference, because: "it does not report which files it uses")
    }
    guard !report.fileVersions.isEmpty else { return nil }
    var stale = report.staleFiles(expected).map(\.rawValue)
    let leaves = contents.certificates.leafFingerprints(of: pod.name)
    if let tls = report.tls, let leaves, leaves != [tls.peer.certificate, tls.server.certificate] {
      stale.append("certificates")
    }
    guard !stale.isEmpty else { return nil }
    let version = "\(expected.fingerprint).\(Fingerprint((leaves ?? []).joined(separator: " ")).text)"
    return refresh(pod, to: version, stale: stale.joined(separator: ", "), situation)
  }

  /// Sends a server the files that its kubelet does not deliver.
  ///
  /// A working kubelet comes first. It may be about to write an earlier version, which would end the override.
  private func override(for pod: KubernetesObject, _ expected: [ReloadedFile: String], _ situation: Situation) -> Step?
  {
    guard let stale = situation.report(of: pod.name)?.staleFiles(expected), !stale.isEmpty,
      situation.lacksKubelet(pod) || pod.refreshAttempts(for: expected) >= FileRefresh.attemptWithOverride
    else { return nil }
    return administer(
      .overrideFiles(Self.files(situation).filter { stale.contains($0.key) }, at: pod.name), pod.name,
      .configurationPending,
      because: "its kubelet has not delivered the current \(stale.map(\.rawValue).joined(separator: ", "))")
  }

  private func refresh(_ pod: KubernetesObject, to version: String, stale: String, _ situation: Situation) -> Step {
    let reference = situation.reference(pod: pod.name)
    let because = "it does not use the current \(stale) yet"
    func step(_ request: FileRefresh) -> Step {
      Step(action: .refresh(request), object: reference, reason: .configurationPending, because: because)
    }
    guard let last = FileRefresh.last(for: version, in: pod.annotations[Names.refreshAnnotation]) else {
      return step(FileRefresh(version: version))
    }
    let waited = situation.observation.time - last.time
    if let next = last.request.next(after: waited) { return step(next) }
    guard waited >= Self.reloadTimeout else { return pending(.configurationPending, reference, because: because) }
    return refuse(
      .configurationIgnored, reference,
      because: "it has not loaded the current \(stale) for minutes: the pod's log says if the server refuses a file; "
        + "otherwise check the kubelet of its node, or delete the pod")
  }

  private func wasWaitedFor(_ pod: ObjectReference, _ situation: Situation) -> Bool {
    (situation.observation.status.plan ?? []).contains {
      $0.step?.hasSuffix(" \(pod)") == true && $0.hasReason(.configurationPending)
    }
  }

  /// Users that are ready stay so: one team's change must not write the status of all others.
  private func newUsers(_ situation: Situation, waitFor because: String) -> [Step] {
    let served = situation.observation.ofTeams(.progLogUser).filter { user in
      let status = UserStatus(of: user)
      return status.ready?.isTrue == true && status.readyGeneration == user.generation
    }
    let uids = Set(served.map(\.uid))
    return situation.builder.inputs.teams.accepted.filter { !uids.contains($0.uid) }.map {
      situation.builder.step(.await, of: $0, .configurationPending, because: because)
    }
  }

  /// The versions that the log's ConfigMap and Secrets have now.
  static func fileVersions(_ situation: Situation) -> [ReloadedFile: String] {
    files(situation).reduce(into: [:]) { versions, file in
      let parts = file.value.map { Array($0.utf8) }
      versions[file.key] =
        file.key == .passwords ? ReloadedFile.version(ofPasswords: parts[0]) : ContentHash(parts).description
    }
  }

  private static func files(_ situation: Situation) -> [ReloadedFile: [String]] {
    let observation = situation.observation
    let data = observation[.configMap, Names.configMap(situation.name)]?.content["data"]
    let keys: [ReloadedFile: [String]] = [
      .addresses: [Names.addressesFile], .kafkaAddresses: [Names.kafkaAddressesFile], .limits: [Names.limitsFile],
      .rules: [Names.aclModelFile, Names.aclPolicyFile], .validCertificates: [CertificateValidity.file],
      .racks: [Names.racksFile],
    ]
    var files = keys.compactMapValues { keys -> [String]? in
      let parts = keys.compactMap { data?[$0]?.string }
      return parts.count == keys.count ? parts : nil
    }
    if situation.builder.hasLoginSecret {
      let file = SecretContents(observation[.secret, Names.loginSecret(situation.name)])[Names.kafkaUsersFile]
      files[.passwords] = file.map { [$0] }
    }
    return files
  }
}

extension Situation {
  /// Whether a server may admit revoked users, although its kubelet and the operator have both had time to update it.
  func hasStaleRules(_ pod: KubernetesObject) -> Bool {
    guard let report = cluster.reports[pod.name], pod.annotations[Names.refreshAnnotation] != nil,
      // This spares hashing the files. If all servers have the same, none is fitter than another.
      cluster.reports.values.contains(where: { $0.fileVersions != report.fileVersions })
    else { return false }
    let expected = Planner.fileVersions(self)
    return pod.refreshAttempts(for: expected) > FileRefresh.attemptWithOverride
      && report.staleFiles(expected).contains { [.rules, .validCertificates, .passwords].contains($0) }
  }
}

extension NodeReport {
  fileprivate func staleFiles(_ expected: [ReloadedFile: String]) -> [ReloadedFile] {
    ReloadedFile.allCases.filter { file in
      guard let wanted = expected[file], let used = fileVersions[file] else { return false }
      return used != wanted
    }
  }
}

extension [ReloadedFile: String] {
  fileprivate var fingerprint: String { Fingerprint(values.sorted().joined(separator: " ")).text }
}

extension KubernetesObject {
  fileprivate func refreshAttempts(for versions: [ReloadedFile: String]) -> Int {
    FileRefresh.attempts(forFiles: versions.fingerprint, in: annotations[Names.refreshAnnotation])
  }
}
