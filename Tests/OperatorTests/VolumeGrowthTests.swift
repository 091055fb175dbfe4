import KubernetesClient
import ProgLogAPI
import ProgLogClient
import Testing

@testable import Operator

@Suite struct VolumeGrowthTests {
  /// All sizes are in MiB.
  private static func volume(
    free: UInt64, of total: UInt64 = 10_000, capacity: UInt64 = 10_240, required: UInt64 = 320, evictable: UInt64 = 0
  ) -> VolumeGrowth.Volume {
    var disk = DiskReport()
    disk.totalBytes = total << 20
    disk.freeBytes = free << 20
    disk.requiredBytes = required << 20
    disk.evictableBytes = evictable << 20
    return VolumeGrowth.Volume(capacityBytes: capacity << 20, disk: disk)
  }

  @Test("the rule for three voters that were asked for 10Gi, and may have 20Gi")
  func rule() {
    let tight = Self.volume(free: 2499)
    let roomy = Self.volume(free: 2500)
    let step = VolumeGrowth.due(bytes: 15 << 30)
    func all(_ volume: VolumeGrowth.Volume) -> [VolumeGrowth.Volume] { [volume, volume, volume] }
    let cases: [(Comment, [VolumeGrowth.Volume], VolumeGrowth)] = [
      ("a quorum is tight", [tight, tight, roomy], step),
      ("a quorum has space", [tight, roomy, roomy], .notDue),
      ("the quorum depends on a tight one", [tight, roomy], step),
      ("no quorum answers", [tight], .notDue),
      ("large segments", all(Self.volume(free: 3999, required: 2000)), step),
      ("tiering can evict", all(Self.volume(free: 1000, evictable: 1500)), .notDue),
      ("tiering fails to evict", all(Self.volume(free: 639, evictable: 5000)), step),
      ("a shared disk", all(Self.volume(free: 0, of: 20_500)), .notDue),
      ("the claims lag", all(Self.volume(free: 0, of: 7000, capacity: 7168)), .notDue),
      ("the file systems lag", all(Self.volume(free: 0, of: 7000)), .notDue),
      ("whole GiB", all(Self.volume(free: 0, capacity: 11_264)), .due(bytes: 17 << 30)),
      ("the last step", all(Self.volume(free: 0, of: 15_000, capacity: 15_360)), .due(bytes: 20 << 30)),
      ("the limit", all(Self.volume(free: 0, of: 20_000, capacity: 20_480)), .atLimit),
    ]
    for (name, voters, expected) in cases {
      #expect(VolumeGrowth(voters: voters, quorum: 2, requested: 10 << 30, limit: 20 << 30) == expected, name)
    }
  }

  private func report(free: UInt64, hasLeader: Bool = true, in lab: inout NodeLab) {
    for claim in lab.cluster.all(.persistentVolumeClaim) where claim.capacityBytes == nil {
      lab.cluster.edit(.persistentVolumeClaim, claim.name) { $0["status"] = ["capacity": ["storage": "1Gi"]] }
    }
    let members = EditedReports(servers: lab.subject.servers) { report in
      report.disk = Self.volume(free: free, of: 1000, required: 10).disk
      if !hasLeader { report.state = .follower }
    }
    lab.subject = OperatorUnderTest(lab.cluster, members: members)
  }

  private func enlarge(_ ordinal: Int, in lab: NodeLab) {
    lab.cluster.edit(.persistentVolumeClaim, "data-log-\(ordinal)") {
      $0["spec"]?["resources"] = ["requests": ["storage": "200Gi"]]
    }
  }

  private func requests(_ lab: NodeLab) -> Set<String?> {
    Set(lab.cluster.all(.persistentVolumeClaim).map(\.requestedSize))
  }

  @Test("all claims grow in one pass, also without a leader and during a roll", arguments: [true, false])
  func grows(hasLeader: Bool) async throws {
    var lab = try await NodeLab(["readers": 1, "storage": ["growTo": "5Gi"]])
    lab.cluster.edit(.progLog, "log") { $0["spec"]?["image"] = "logd:2" }
    report(free: 200, hasLeader: hasLeader, in: &lab)
    try await lab.pass(times: 1)
    #expect(requests(lab) == ["2Gi"])
    let messages = lab.cluster.all(.event).compactMap { $0.content["message"]?.string }
    #expect(messages.contains { $0.hasSuffix("shop.orders (500Mi), clicks (300Mi), audit (20Mi)") } == hasLeader)
  }

  @Test(
    "nothing grows in a pause, in hibernation, or in a class that forbids it", arguments: ["pause", "sleep", "class"])
  func stays(obstacle: String) async throws {
    var lab = try await NodeLab(["storage": ["growTo": "5Gi", "storageClassName": "disks"]])
    switch obstacle {
    case "pause": lab.cluster.annotate(Names.pausedAnnotation, "true")
    case "sleep": lab.cluster.edit(.progLog, "log") { $0["spec"]?["hibernated"] = true }
    default: lab.cluster.edit(.storageClass, "disks", in: "") { $0["allowVolumeExpansion"] = false }
    }
    for free: UInt64 in [900, 200] {
      report(free: free, in: &lab)
      try await lab.pass(times: 1)
      #expect(requests(lab) == ["1Gi"] && lab.degraded.hasPrefix("StorageImmutable") == (obstacle == "class"))
    }
  }

  @Test("a quota that refuses growth is reported, and changes no template")
  func quota() async throws {
    var lab = try await NodeLab(["storage": ["growTo": "5Gi"]])
    report(free: 200, in: &lab)
    let refusal = KubernetesError.status(APIStatus(code: 403, reason: "Forbidden", message: "exceeded quota"))
    let api = FaultyAPI(lab.cluster) { $0.hasPrefix("apply PersistentVolumeClaim") ? .failBefore(refusal) : .pass }
    lab.subject = OperatorUnderTest(lab.cluster, api: api, members: lab.subject.reconciler.observer.members)
    await #expect(throws: (any Error).self) { try await lab.pass(times: 1) }
    #expect(lab.degraded.hasPrefix("StepFailed") && lab.degraded.contains("exceeded quota") && lab.deletions == [])
  }

  @Test("the use of a volume is written when it has changed by a twentieth")
  func use() async throws {
    var lab = try await NodeLab()
    for (free, used): (UInt64, Int64) in [(900, 100), (850, 100), (849, 151)] {
      report(free: free, in: &lab)
      try await lab.pass(times: 1)
      #expect(lab.status["members"]?.array?.first?["volumeUsedBytes"]?.integer == used << 20)
    }
  }

  @Test("a free static volume that is smaller than the others is no place for a successor")
  func smallSpare() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    enlarge(0, in: lab)
    #expect(try await lab.subject.settle())
    lab.kill(2)
    try await lab.watch(for: 100)
    #expect(lab.changes == [] && lab.degraded.contains("has a free PersistentVolume"))
  }

  @Test("a kept volume that has missed a step is taken back by a claim of its own size")
  func smallKeptVolume() async throws {
    let lab = try await NodeLab(NodeLab.healing)
    lab.kill(2)
    try await lab.watch(for: 100)
    lab.cluster.runControllers()
    lab.editVolume(2, ["status": ["phase": "Released"]])
    lab.bind(2, to: 3)
    lab.place(2, on: 0)
    for ordinal in 0...2 { enlarge(ordinal, in: lab) }
    for isBack in [false, true] {
      lab.setNode(2, isReady: isBack)
      for _ in 0..<8 {
        try await lab.pass(after: 20, times: 1)
        lab.cluster.runControllers()
        if lab.cluster[.persistentVolumeClaim, "data-log-2"]?.spec["volumeName"]?.string == nil { break }
      }
    }
    #expect(lab.cluster[.persistentVolumeClaim, "data-log-2"]?.requestedSize == "100Gi")
  }
}
