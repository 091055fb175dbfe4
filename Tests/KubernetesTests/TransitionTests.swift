import Foundation
import TestSupport
import Testing

/// The operator's promise on a real cluster. The tests run in this order: what the first needs is what the second
/// counts, and the third takes the operator away.
@Suite(
  .serialized, .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"),
  .enabled(if: GoProgram.isBuildable, "\(GoProgram.requirement)"))
struct TransitionTests {
  @Test("nothing that a ProgLog goes through loses a record, doubles one or fails a call")
  func transitions() async throws {
    // Two logs at a time: most of it is waiting for pods.
    async let shapes: Void = log("shapes") { load in
      try await sizes(&load)
      try await hibernation(&load)
      try await growth(&load)
      try await unavailableClasses(&load)
      try await missingImage(&load)
    }
    async let lives: Void = log("lives") { load in
      let worker = try await ServiceWorker(load.log, jobs: ["a", "b", "c"])
      let receipts = try await worker.receive()
      #expect(receipts.count == 3)
      let received = ContinuousClock.now
      try await restarts(&load)
      try await surroundings(&load)
      try await certificates(&load)
      #expect(try await worker.receive().isEmpty)
      for receipt in receipts { try await worker.accept(receipt) }
      print("the jobs kept their locks for \(ContinuousClock.now - received)")
      try await worker.leave()
    }
    _ = try await (shapes, lives)
  }

  private func log(_ name: String, _ body: (inout LoadedLog) async throws -> Void) async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace(name, isLong: true) { namespace in
      let log = try ProgLogResource(namespace: namespace)
      try await log.apply(spec: ["replicas": 3, "tls": ["trustGracePeriod": "0s"]])
      try await log.converges()
      var load = try LoadedLog(log)
      try await body(&load)
      try await deletion(log)
    }
  }

  private func sizes(_ load: inout LoadedLog) async throws {
    let log = load.log
    // The voters' selectors change with the first reader and with the last. Those two rolls take seven minutes.
    let hasReaders = TestLength.isFull
    if hasReaders {
      try await load.goes(through: "two readers", restarting: .all, within: .seconds(800)) {
        try await log.patch(#"{"spec":{"readers":2}}"#)
      }
      let members = try await log.status()["members"] as? [[String: Any]]
      #expect(members?.map { $0["role"] as? String } == ["voter", "voter", "voter", "learner", "learner"])
    }
    for count in TestLength.isFull ? [5, 3, 1, 3] : [5, 3] {
      try await load.goes(through: "to \(count) servers", restarting: hasReaders && count == 5 ? .all : .none) {
        try await log.patch(#"{"spec":{"replicas":\#(count),"readers":0}}"#)
      }
    }
  }

  private func restarts(_ load: inout LoadedLog) async throws {
    let log = load.log
    try await load.goes(through: "new settings", restarting: .all) {
      let settings = #""settings":{"merge-rate":"96MiB","no-direct-io":true}"#
      try await log.patch(#"{"spec":{"logLevel":"debug","schemaRegistry":true,"versionDelay":"1d",\#(settings)}}"#)
    }
    try await onCall(log)
    let registry = try await ServiceRegistry(log)
    let schema = #"{"name":"Order","type":"record","fields":[]}"#
    let id = try await registry.register(schema, subject: "log-value")
    var leader = try await log.leader()
    try await load.goes(through: "the leader's pod deleted", restarting: .only([leader])) {
      let before = try await log.pods()[leader]
      try await Cluster.kubectl("delete", "pod", leader, "-n", log.namespace)
      try await isMadeAnew(leader, before, log)
    }
    leader = try await log.leader()
    if let process = try await HostProcess.identifier(pod: leader, in: log.namespace, program: "logd") {
      try await load.goes(through: "the leader's process killed", restarting: .only([leader])) {
        let before = try await log.pods()[leader]
        kill(process, SIGKILL)
        try await isMadeAnew(leader, before, log)
      }
    }
    #expect(try await registry.schema(id).contains("Order"))
    // A second roll takes minutes, and `LifecycleTests` kill the operator too.
    guard TestLength.isFull else { return }
    try await load.goes(through: "new settings, and the operator killed meanwhile", restarting: .all) {
      let before = try await log.pods()
      try await log.patch(#"{"spec":{"logLevel":"info"}}"#)
      try await Cluster.eventually("a pod goes") { () -> Void? in try await log.pods().count < before.count ? () : nil }
      try await OperatorOutage.during { try await Cluster.killOperator() }
    }
  }

  /// The commands that the alerts' pages begin with, and the settings that the servers have.
  private func onCall(_ log: ProgLogResource) async throws {
    let exec = ["exec", "-n", log.namespace, "sts/\(log.name)", "--"]
    let settings = try await Cluster.tryKubectl(
      exec + ["logd", "--config-file=/etc/proglog/logd.yaml", "--check-config"])
    #expect(settings.output.contains("merge-rate: 96MiB"), "\(settings)")
    let plain = try await Cluster.tryKubectl(exec + ["logctl", "cluster", "status"])
    #expect(plain.status == 0 && plain.output.contains("\(log.name)-2"), "\(plain)")
    let plugin = try await run(
      Products.path("kubectl-proglog"), ["logctl", "-n", log.namespace, "--log", log.name, "cluster", "status"])
    #expect(plugin.status == 0 && plugin.output.contains("\(log.name)-2"), "\(plugin)")
    // Only a leader can confirm a denial, so none is given during an election.
    let refused = try await Cluster.eventually("a server knows a leader") {
      let result = try await run(Products.path("logctl"), ["cluster", "status"] + log.clientFlags())
      return result.errors.contains("knows of no leader") ? nil : result
    }
    #expect(refused.errors.contains("kubectl proglog logctl cluster status"), "\(refused)")
  }

  private func isMadeAnew(_ pod: String, _ before: String?, _ log: ProgLogResource) async throws {
    try await Cluster.eventually("\(pod) is made anew") { () -> Void? in
      guard let now = try await log.pods()[pod], !now.hasSuffix("/") else { return nil }
      return now == before ? nil : ()
    }
  }

  private func hibernation(_ load: inout LoadedLog) async throws {
    let log = load.log
    try await load.goes(through: "sleep and wake", restarting: .all) {
      try await log.patch(#"{"spec":{"hibernated":true}}"#)
      try await log.hasCondition("Ready", reason: "Hibernated")
      try await Cluster.eventually("no pod runs") { () -> Void? in
        let pods = try await Cluster.kubectl("get", "pods", "-n", log.namespace, "-o", "name")
        return pods.isEmpty ? () : nil
      }
      try await log.patch(#"{"spec":{"hibernated":false}}"#)
    }
  }

  private func growth(_ load: inout LoadedLog) async throws {
    let log = load.log
    let storageClass = try await Cluster.kubectl(
      "get", "pvc", "data-\(log.name)-0", "-n", log.namespace, "-o", "jsonpath={.spec.storageClassName}")
    let mayGrow = try await Cluster.kubectl(
      "get", "storageclass", storageClass, "-o", "jsonpath={.allowVolumeExpansion}")
    func allowGrowth(_ value: String) async throws {
      try await Cluster.kubectl("patch", "storageclass", storageClass, "-p", #"{"allowVolumeExpansion":\#(value)}"#)
    }
    try await load.goes(through: "larger volumes") {
      try await log.patch(#"{"spec":{"storage":{"size":"2Gi"}}}"#)
      if mayGrow != "true" {
        let message = try await log.hasCondition("Degraded", reason: "StorageImmutable")
        #expect(message.contains("allowVolumeExpansion"), "\(message)")
        try await allowGrowth("true")
        // Classes are not watched: another look at the ProgLog is a look at its class.
        try await Cluster.kubectl("annotate", "plog", log.name, "-n", log.namespace, "example.org/look=again")
      }
      try await Cluster.eventually("new servers would get larger volumes") { () -> Void? in
        let size = try await Cluster.kubectl(
          "get", "statefulset", log.name, "-n", log.namespace, "--ignore-not-found", "-o",
          "jsonpath={.spec.volumeClaimTemplates[0].spec.resources.requests.storage}")
        return size == "2Gi" ? () : nil
      }
    }
    if mayGrow != "true" { try await allowGrowth("false") }
    let sizes = try await Cluster.kubectl(
      "get", "pvc", "-n", log.namespace, "-o", "jsonpath={.items[*].spec.resources.requests.storage}")
    #expect(Set(sizes.split(separator: " ")) == ["2Gi"])
  }

  private func unavailableClasses(_ load: inout LoadedLog) async throws {
    let log = load.log
    func claims() async throws -> [String] {
      try await Cluster.kubectl(
        "get", "pvc", "-n", log.namespace, "-o",
        "jsonpath={range .items[*]}{.metadata.uid}{.metadata.deletionTimestamp} {end}"
      ).split(separator: " ").map(String.init)
    }
    let before = try await claims()
    let broken = """
      {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "\(log.namespace)"},
       "provisioner": "proglog.io/not-installed"}
      """
    try await load.goes(through: "storage classes that provide no volume") {
      try await log.patch(#"{"spec":{"storage":{"storageClassName":"standrad"}}}"#)
      let message = try await log.hasCondition("Degraded", reason: "StorageUnavailable")
      #expect(message.hasPrefix("StorageClass standrad: it does not exist"), "\(message)")
      try await Cluster.kubectl("apply", "-f", "-", input: broken)
      try await log.patch(#"{"spec":{"storage":{"storageClassName":"\#(log.namespace)"}}}"#)
      try await Cluster.eventually("a trial claim waits for a volume") { () -> Void? in
        try await "\(log.status()["plan"] ?? "")".contains("has no volume yet") ? () : nil
      }
      try await log.patch(#"{"spec":{"storage":{"storageClassName":null}}}"#)
    }
    try await Cluster.kubectl("delete", "storageclass", log.namespace)
    try await Cluster.eventually("the same claims are left") { try await claims() == before ? () : nil }
  }

  private func missingImage(_ load: inout LoadedLog) async throws {
    let log = load.log
    let image = try await log.status()["image"] as? String
    try await load.goes(through: "an image that no node has", restarting: .any) {
      try await log.patch(#"{"spec":{"image":"proglog/logd:none","imagePullPolicy":"Never","rolloutDeadline":"15s"}}"#)
      let message = try await log.hasCondition("Stalled", reason: "ChangeTakenBack")
      #expect(message.contains("'kind load docker-image proglog/logd:none'"), "\(message)")
      #expect(try await log.status()["image"] as? String == image)
      try await Cluster.eventually("the server is back") { () -> Void? in
        try await log.status()["readyReplicas"] as? Int == 3 ? () : nil
      }
      try await log.patch(#"{"spec":{"image":null,"imagePullPolicy":null,"rolloutDeadline":null}}"#)
    }
  }

  /// Makes changes that clients and pods do not notice.
  private func surroundings(_ load: inout LoadedLog) async throws {
    let log = load.log
    let second = try UserCredentials(namespace: log.namespace, secret: "\(log.name)-user-second")
    func isServed(_ wanted: Bool) async throws {
      let flags = try await log.clientFlags().prefix(2) + second.files
      try await Cluster.eventually(wanted ? "the second user is served" : "the second user is refused") { () -> Void? in
        let result = try await run(Products.path("logctl"), ["offsets"] + flags)
        return (result.status == 0) == wanted ? () : nil
      }
    }
    try await load.goes(through: "a user added and removed") {
      try await log.patch(#"{"spec":{"users":[{"name":"\#(ProgLogResource.user)"},{"name":"second"}]}}"#)
      _ = try await second.flags()
      try await isServed(true)
      try await log.patch(#"{"spec":{"users":[{"name":"\#(ProgLogResource.user)"}]}}"#)
      try await isServed(false)
      try await Cluster.eventually("the user's Secret is gone") { () -> Void? in
        try await Cluster.get("secret", second.secret, in: log.namespace) == nil ? () : nil
      }
    }
    try await load.goes(through: "another Service, no NetworkPolicy and rules of somebody else's") {
      let rules = try await Cluster.kubectl(
        "get", "configmap", "\(log.name)-config", "-n", log.namespace, "-o", "jsonpath={.data.acl-policy\\.csv}")
      let model = try await Cluster.kubectl(
        "get", "configmap", "\(log.name)-config", "-n", log.namespace, "-o", "jsonpath={.data.acl-model\\.conf}")
      try await Cluster.kubectl(
        "create", "configmap", "rules", "-n", log.namespace, "--from-literal=policy.csv=\(rules)",
        "--from-literal=model.conf=\(model)")
      let others = #""networkPolicy":{"enabled":false},"acl":{"configMap":"rules"}"#
      try await log.patch(#"{"spec":{"service":{"annotations":{"example.org/a":"b"}},\#(others)}}"#)
      try await Cluster.eventually("the NetworkPolicy is gone") { () -> Void? in
        try await Cluster.get("networkpolicy", log.name, in: log.namespace) == nil ? () : nil
      }
    }
  }

  private func certificates(_ load: inout LoadedLog) async throws {
    let log = load.log
    let pod = "\(log.name)-1"
    let address = try #require(try await log.addresses()[pod])
    try await load.goes(through: "a certificate renewed") {
      let before = try await ServerCertificate(shownAt: address)
      try await Cluster.kubectl(
        "patch", "secret", "\(log.name)-tls", "-n", log.namespace, "--type=json", "-p",
        #"[{"op": "remove", "path": "/data/\#(pod).server.crt"}]"#)
      try await shows(another: before, at: address, log)
    }
    try await load.goes(through: "a new key of the authority") {
      let before = try await ServerCertificate(shownAt: address)
      try await Cluster.kubectl("annotate", "plog", log.name, "-n", log.namespace, "proglog.io/roll-authority=again")
      try await Cluster.eventually("the old key is trusted no more", within: .seconds(400)) { () -> Void? in
        // A user reads his Secret again in time.
        _ = try await log.credentials.flags()
        let state = try await log.status()["certificates"] as? [String: Any] ?? [:]
        return state["lastRoll"] as? String == "again" && state["rollStage"] == nil ? () : nil
      }
      try await shows(another: before, at: address, log)
    }
  }

  private func shows(another before: ServerCertificate?, at address: String, _ log: ProgLogResource) async throws {
    // Pods see a changed Secret within about a minute.
    try await Cluster.eventually("\(address) shows another certificate", within: .seconds(180)) { () -> Void? in
      guard let now = try await ServerCertificate(shownAt: address), !now.serial.isEmpty else { return nil }
      return now.serial == before?.serial ? nil : ()
    }
  }

  private func deletion(_ log: ProgLogResource) async throws {
    try await Cluster.kubectl("delete", "plog", log.name, "-n", log.namespace)
    try await Cluster.eventually("everything that it owned is gone") { () -> Void? in
      let left = try await Cluster.kubectl(
        "get", "sts,pods,svc,cm,secrets,pdb,networkpolicies", "-n", log.namespace, "-l",
        "app.kubernetes.io/instance=\(log.name)", "-o", "name")
      return left.isEmpty ? () : nil
    }
    let claims = try await Cluster.kubectl("get", "pvc", "-n", log.namespace, "-o", "name").split(separator: "\n")
    #expect(claims.count == 3)
  }

  /// Rights that a run of these tests may leave unused, and why the operator has them.
  private static let unusedPermissions: [AuditLog.Permission: String] = [
    .init(group: "", resource: "persistentvolumes", verb: "get"): "a server that has to leave its node; see Tests/Kind",
    .init(group: "", resource: "persistentvolumes", verb: "patch"): "a server that is replaced; see Tests/Kind",
    .init(group: "", resource: "events", verb: "list"): "a pod that its kubelet cannot start; see Tests/Kind",
    .init(group: "proglog.io", resource: "proglogs/finalizers", verb: "update"):
      "owner references that block deletion; only a cluster with OwnerReferencesPermissionEnforcement asks for it",
    .init(group: "coordination.k8s.io", resource: "leases", verb: "create"):
      "once in a cluster's life: the Lease outlives its operators",
  ]

  @Test(
    "the operator uses every right that the chart gives it, and no other",
    .enabled(if: Cluster.auditLog != nil, "needs the API server's audit log"))
  func permissions() async throws {
    try await TeamTests.scenario.value
    try await ExternalAccessTests.scenario.value
    try await MirrorResourceTests.scenario.value
    _ = try await HelmTests.scaling.value
    let granted = try await rules("clusterrole", "proglog-operator")
      .union(rules("role", "proglog-operator-leader-election"))
    let log = try AuditLog(since: Cluster.start)
    let refused = log.requests.filter { $0.lacksRight && $0.objectRef != nil }
    #expect(refused.isEmpty, "\(refused)")
    // The chart grants those for routes only on request; their test has a Role of its own.
    let used = log.permissionsUsed.filter { !["ingresses", "tlsroutes"].contains($0.resource) }
    #expect(used.isSubset(of: granted), "used and not granted by the chart: \(used.subtracting(granted).sorted())")
    let unused = granted.subtracting(used).subtracting(Self.unusedPermissions.keys)
    #expect(unused.isEmpty, "granted and never used: \(unused.sorted())")
  }

  private func rules(_ kind: String, _ name: String) async throws -> Set<AuditLog.Permission> {
    let role = try #require(try await Cluster.get(kind, name, in: Cluster.operatorNamespace))
    var permissions: Set<AuditLog.Permission> = []
    for rule in role["rules"] as? [[String: Any]] ?? [] {
      for group in rule["apiGroups"] as? [String] ?? [] {
        for resource in rule["resources"] as? [String] ?? [] {
          for verb in rule["verbs"] as? [String] ?? [] {
            permissions.insert(AuditLog.Permission(group: group, resource: resource, verb: verb))
          }
        }
      }
    }
    return permissions
  }

  @Test("an operator upgraded, rolled back, uninstalled and installed again leaves the pods of a log alone")
  func release() async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("release") { namespace in
      let log = try ProgLogResource(namespace: namespace)
      try await log.apply()
      try await log.converges()
      try await log.produce(["kept"])
      let pods = try await log.pods()
      try await OperatorOutage.during {
        let release = "proglog-operator"
        try await Cluster.upgradeOperator(["logLevel=debug", "replicas=1"])
        try await Cluster.release(["rollback", release, "-n", Cluster.operatorNamespace])
        let result = try await Cluster.helm(["uninstall", release, "-n", Cluster.operatorNamespace])
        #expect(result.status == 0, "\(result.errors)")
        try await Cluster.eventually("the operator is gone") { () -> Void? in
          let left = try await Cluster.kubectl("get", "pods", "-n", Cluster.operatorNamespace, "-o", "name")
          return left.isEmpty ? () : nil
        }
        #expect(try await log.pods() == pods)
        #expect(try await log.consume(1) == ["kept"])
        try await Cluster.upgradeOperator()
      }
      try await log.patch(#"{"spec":{"service":{"annotations":{"example.org/a":"b"}}}}"#)
      try await log.converges()
      #expect(try await log.pods() == pods)
    }
  }
}
