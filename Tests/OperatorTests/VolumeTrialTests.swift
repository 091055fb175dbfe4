import KubernetesClient
import ProgLogAPI
import ProgLogClient
import SwiftProtobuf
import Synchronization
import Testing

@testable import Operator

@Suite struct VolumeTrialTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest
  let claims: Set<String>

  init() async throws {
    subject = OperatorUnderTest(cluster)
    cluster.addStorageClass("standard")
    cluster.apply(spec: ["replicas": 3, "storage": ["storageClassName": "standard"]])
    #expect(try await subject.settle())
    claims = Set(cluster.all(.persistentVolumeClaim).map(\.uid))
  }

  private var present: Set<String> {
    Set(cluster.all(.persistentVolumeClaim).filter { !$0.isBeingDeleted }.map(\.uid))
  }

  private func ask(for name: String) {
    cluster.apply(spec: ["replicas": 3, "storage": ["storageClassName": .string(name)]])
  }

  private func expectRefusal(containing words: String) {
    let degraded = cluster.condition("Degraded")
    #expect(degraded.reason == "StorageUnavailable" && degraded.message?.contains(words) == true, "\(degraded)")
    #expect(cluster.condition("Ready").status == "True")
    #expect(present.isSuperset(of: claims) && cluster.voters.count == 3)
  }

  @Test func `A misspelled class costs no volume, and is named`() async throws {
    ask(for: "standrad")
    cluster.forgetWrites()
    #expect(try await subject.settle())
    expectRefusal(containing: "StorageClass standrad: it does not exist")
    #expect(!cluster.writes.contains { $0.contains("StatefulSet") || $0.contains("PersistentVolumeClaim") })
    ask(for: "standard")
    #expect(try await subject.settle())
    #expect(present == claims && cluster.condition("Degraded").status == "False")
  }

  @Test func `A move to a new pool with its own class is tried there, and stops no server before`() async throws {
    let lab = try await NodeLab()
    for number in 0...2 { lab.editVolume(number, ["spec": ["nodeAffinity": .null]]) }
    lab.editNode(3, ["metadata": ["labels": ["pool": "new"]]])
    lab.cluster.addStorageClass("fast")
    lab.cluster.edit(.progLog, "log") {
      $0["spec"] = $0["spec"]?.patched(with: ["nodeSelector": ["pool": "new"], "storage": ["storageClassName": "fast"]])
    }
    try await lab.pass(times: 1)
    let trial = try #require(lab.cluster.all(.persistentVolumeClaim).first { $0.isVolumeTrial })
    #expect(trial.annotations["volume.kubernetes.io/selected-node"] == "node-3")
    lab.cluster.edit(.persistentVolumeClaim, trial.name) { $0["status"] = ["phase": "Pending"] }
    lab.cluster.runControllers()
    try await lab.pass()
    #expect(lab.deletions == [])
  }

  @Test(arguments: [false, true])
  func `A class that provides no volume costs none, until it does`(isRepaired: Bool) async throws {
    cluster.addStorageClass("broken")
    ask(for: "broken")
    subject.sync()
    try await subject.reconcile()
    let trial = try #require(cluster.all(.persistentVolumeClaim).first { !claims.contains($0.uid) })
    let now = cluster.time.withLock { $0 }
    cluster.edit(.persistentVolumeClaim, trial.name) {
      $0["status"] = ["phase": "Pending"]
      $0["metadata"]?["creationTimestamp"] = .string(OperatorClock { now }.text())
    }
    #expect(try await subject.settle())
    expectRefusal(containing: "got no volume within 120 s")
    if isRepaired {
      cluster.edit(.persistentVolumeClaim, trial.name) { $0["status"] = ["phase": "Bound"] }
    } else {
      ask(for: "standard")
    }
    #expect(try await subject.settle())
    #expect(isRepaired ? present.isDisjoint(with: claims) : present == claims)
    #expect(cluster.all(.persistentVolumeClaim).map(\.name).sorted() == ["data-log-0", "data-log-1", "data-log-2"])
  }

  @Test func `Volumes that are created by hand are replaced once somebody says that they are there`() async throws {
    cluster.addStorageClass("local", provisioner: "kubernetes.io/no-provisioner")
    ask(for: "local")
    cluster.annotate(Names.volumesAvailableAnnotation, "another")
    #expect(try await subject.settle())
    expectRefusal(containing: "proglog.io/volumes-available=local")
    cluster.annotate(Names.volumesAvailableAnnotation, "local")
    #expect(try await subject.settle())
    #expect(present.isDisjoint(with: claims) && cluster.voters.count == 3)
  }

  @Test func `A claim that waits for a missing class, and a pod that finds no node, need attention`() async throws {
    let now = cluster.time.withLock { $0 }
    cluster.edit(.pod, "log-2") {
      let since = JSONValue.string(OperatorClock { now }.text())
      $0["status"] = [
        "conditions": [
          ["type": "PodScheduled", "status": "False", "reason": "Unschedulable", "lastTransitionTime": since]
        ]
      ]
    }
    subject.sync()
    try await subject.reconcile()
    #expect(cluster.condition("Degraded").message == "nothing has failed; waiting for Pod log-2")
    #expect(try await subject.settle(.init(podsBecomeReady: false)))
    #expect(cluster.condition("Degraded").reason == "PodUnschedulable")
    cluster.edit(.persistentVolumeClaim, "data-log-2") { $0["status"] = ["phase": "Pending"] }
    cluster.state.withLock { $0.remove(.init(type: .storageClass, key: ObjectKey(namespace: "", name: "standard"))) }
    #expect(try await subject.settle(.init(podsBecomeReady: false)))
    #expect(cluster.condition("Degraded").message?.contains("StorageClass standard: it does not exist") == true)
  }

  @Test func `A backup that fails degrades the log`() async throws {
    cluster.apply(spec: ["replicas": 3, "archive": ["url": "s3://missing/log"]])
    #expect(try await subject.settle())
    var observation = try await subject.assessment.observation
    for (pod, answer) in observation.answers {
      var report = try #require(answer.report)
      report.archiveProblem = "the bucket does not exist"
      observation.answers[pod] = .report(report)
    }
    let status = subject.reconciler.planner.status(subject.reconciler.planner.assess(observation), steps: [], now: "")
      .json
    let conditions = KubernetesObject(["status": status])
    #expect(conditions.condition("Ready")?["reason"] == "ArchiveFailing")
    #expect(conditions.condition("Degraded")?["message"]?.string?.hasSuffix("the bucket does not exist") == true)
  }

  @Test func `A log keeps the service that has its only copy of old records`() async throws {
    let archive: JSONValue = ["url": "s3://backups/log", "endpoint": "http://store"]
    cluster.apply(spec: ["replicas": 3, "archive": archive])
    #expect(try await subject.settle())
    var observation = try await subject.assessment.observation
    func nextStatus(restorableUntil: Int64?, problem: String? = nil) throws -> JSONValue {
      for (pod, answer) in observation.answers {
        var report = try #require(answer.report)
        report.remote = RemoteReport.with {
          $0.files = 1
          $0.bytes = 5000
          $0.localBytes = 70
        }
        (report.restorableUntil, report.archiveProblem) = (restorableUntil, problem)
        observation.answers[pod] = .report(report)
      }
      let planner = subject.reconciler.planner
      observation.resource.content["status"] = planner.status(planner.assess(observation), steps: [], now: "").json
      return observation.resource.status
    }
    var status = try nextStatus(restorableUntil: nil)
    #expect(status[path: "archive", "remote", "bytes"] == 5000)
    func refusal(of spec: JSONValue) throws -> String? {
      let spec = try ProgLogSpec(of: KubernetesObject(["metadata": ["name": "log"], "spec": spec]))
      do { try Planner.checkRemoteRecords(spec, status: LogStatus(json: status) ?? LogStatus()) } catch {
        return error.description
      }
      return nil
    }
    let other: JSONValue = ["archive": ["url": "s3://backups/log"]]
    #expect(try refusal(of: other) == nil, "an endpoint that has never worked may be misspelt")
    status = try nextStatus(restorableUntil: 1000)
    #expect(try refusal(of: ["archive": archive]) == nil)
    #expect(try refusal(of: ["archive": ["url": "s3://other", "endpoint": "http://store"]]) == nil)
    #expect(try refusal(of: other)?.contains("http://store") == true)
    status = try nextStatus(restorableUntil: 1000, problem: "the host name is unknown")
    #expect(try refusal(of: other) == nil)
    #expect(try refusal(of: [:])?.contains("old records are only there") == true)
  }

  @Test(arguments: [("512Mi", "Serving"), ("100Gi", "LocalBytesTooLarge")])
  func `localBytes is a size, and one that no volume can hold is reported`(size: String, reason: String) async throws {
    cluster.apply(spec: ["archive": ["url": "s3://backups/log", "localBytes": .string(size)]])
    _ = try await subject.settle()
    let log = try #require(cluster[.progLog, "log"])
    #expect(log.isReady && log.condition("Ready")?["reason"]?.string == reason)
  }
}

extension InMemoryCluster {
  func addStorageClass(_ name: String, provisioner: String = "disks.example.org") {
    state.withLock { state in
      _ = state.store(
        ["metadata": ["name": .string(name)], "provisioner": .string(provisioner), "allowVolumeExpansion": true],
        Subject(type: .storageClass, key: ObjectKey(namespace: "", name: name)))
    }
  }
}
