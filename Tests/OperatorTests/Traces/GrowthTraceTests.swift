#if !TRACE_PROGRAM
import KubernetesClient
import Testing

@testable import Operator

/// Each operator is killed after this many steps, and Kubernetes goes on before the next one starts.
private let lifetimes = [1, 2, Int.max]

/// The faults that other operators had with growing volumes. The invariants of the random traces apply throughout.
@Suite struct GrowthTraceTests {
  /// A settled log of three servers with 1Gi each.
  private struct Script {
    var world = TraceWorld(seed: 1)
    private var history = TraceHistory()
    private var subject: TraceOperator
    private let lifetime: Int
    private var podUIDs: Set<String> = []
    private var claimUIDs: [String] = []

    init(_ lifetime: Int, _ space: TraceSpace = TraceSpace(), growTo: JSONValue = "20Gi") {
      self.lifetime = lifetime
      world.space = space
      world.edit(.progLog, TraceWorld.name) { $0["spec"]?["replicas"] = 3 }
      world.setStorage(["growTo": growTo])
      subject = TraceOperator(world, mistake: nil)
      settle()
      subject.stepsToLive = lifetime
      claimUIDs = world.serverClaims.map(\.uid)
    }

    /// In GiB.
    var requests: [UInt64] { world.serverClaims.map { $0.requestedBytes >> 30 } }
    var restarts: Int { podUIDs.count - world.pods.count }
    var newClaims: Int { world.serverClaims.count { !claimUIDs.contains($0.uid) } }
    var isWell: Bool { degraded == "AsExpected: the log is open; nothing else needs attention" }
    var degraded: String {
      LogStatus(of: world.progLog).condition(.degraded).map { "\($0.reason): \($0.message)" } ?? ""
    }

    mutating func store(mebibytes: UInt64) {
      world.space?.storedBytes = mebibytes << 20
      settle()
    }

    /// Runs until the operator has written nothing for two passes, and nothing is under way.
    mutating func settle(after seconds: Int64 = 0, sourceLocation: SourceLocation = #_sourceLocation) {
      world.time += seconds
      var quiet = 0
      for _ in 0..<Trace.healed where quiet < 2 {
        let revision = world.revision
        for _ in 0..<3 { Trace(seed: 1).tick(&world, &history) }
        podUIDs.formUnion(world.pods.map(\.uid))
        subject.sync(history, &world, nil)
        let isAlive = subject.pass(&world, nil)
        let isBusy = subject.left.contains { !$0.isRefused && !$0.isFailure && $0.heldBackBy == nil }
        quiet = isAlive && !isBusy && world.revision == revision ? quiet + 1 : 0
        guard !isAlive else { continue }
        subject = TraceOperator(world, mistake: nil)
        subject.stepsToLive = lifetime
      }
      #expect(quiet == 2, "\(subject.left)", sourceLocation: sourceLocation)
      #expect(world.violations == [], sourceLocation: sourceLocation)
    }
  }

  @Test("a step starts from the capacity, not from the request (pvc-autoresizer#77)", arguments: lifetimes)
  func roundedUp(lifetime: Int) {
    var script = Script(lifetime, TraceSpace(leastBytes: 10 << 30))
    script.store(mebibytes: 8000)
    #expect(script.requests == [15, 15, 15] && script.isWell)
  }

  @Test("a limit below the present size lowers nothing (Kubernetes-Volume-Autoscaler#3)", arguments: lifetimes)
  func loweredLimit(lifetime: Int) {
    var script = Script(lifetime)
    script.store(mebibytes: 800)
    script.world.setStorage(["growTo": "1500Mi"])
    script.store(mebibytes: 1800)
    #expect(script.degraded.hasPrefix("VolumeAtLimit") && LogStatus(of: script.world.progLog).ready?.isTrue == true)
    script.world.setStorage(["growTo": .null])
    script.store(mebibytes: 100)
    #expect(script.requests == [2, 2, 2] && script.newClaims == 0 && script.isWell)
  }

  @Test(
    "another tool's growth stays, and new servers get its size (VictoriaMetrics/operator#1747)", arguments: lifetimes)
  func otherTool(lifetime: Int) {
    var script = Script(lifetime, growTo: .null)
    script.world.enlarge("data-log-1", to: 4 << 30)
    script.world.requestReplacement(of: "log-2")
    script.world.grantsVolumes = false
    script.world.edit(.progLog, TraceWorld.name) { $0["spec"]?["replicas"] = 5 }
    script.settle()
    #expect(script.requests == [1, 4, 4, 4, 4] && script.newClaims == 3 && script.isWell)
  }

  @Test("a server whose claim was deleted with its pod gets the size of the others")
  func replacedByHand() {
    var script = Script(.max, growTo: .null)
    for claim in script.world.serverClaims { script.world.enlarge(claim.name, to: 4 << 30) }
    script.store(mebibytes: 2000)
    script.world.remove(.pod, "log-2")
    script.world.remove(.persistentVolumeClaim, "data-log-2")
    script.settle()
    #expect(script.requests == [4, 4, 4] && script.newClaims == 1 && script.isWell)
  }

  @Test("full servers do not block the restarts that finish a resize (strimzi#7484)", arguments: lifetimes)
  func fullServers(lifetime: Int) {
    var script = Script(lifetime, TraceSpace(driver: .needsRemount))
    script.store(mebibytes: 1024)
    #expect(script.degraded.hasPrefix("ProducersRefused") && script.restarts == 0)
    script.settle(after: 300)
    #expect(script.requests == [2, 2, 2] && script.restarts == 3 && script.isWell)
  }

  @Test("no pod restarts for a volume that grows in use (strimzi#11279, #3574)", arguments: lifetimes)
  func slowKubelet(lifetime: Int) {
    var script = Script(lifetime, TraceSpace(kubeletDelay: 200))
    script.store(mebibytes: 800)
    for _ in 0..<3 { script.settle(after: 120) }
    #expect(script.requests == [2, 2, 2] && script.restarts == 0 && script.isWell)
  }

  @Test(
    "a file system that does not grow is reported, and causes no second step (strimzi#5234, #7678)",
    arguments: lifetimes, [TraceSpace.Driver.neverFinishes, .skipsFileSystem])
  func unfinished(lifetime: Int, driver: TraceSpace.Driver) {
    var script = Script(lifetime, TraceSpace(driver: driver))
    script.store(mebibytes: 800)
    for _ in 0..<2 { script.settle(after: 400) }
    #expect(script.requests == [2, 2, 2] && script.restarts == (driver == .neverFinishes ? 3 : 0))
    #expect(script.degraded.hasPrefix("VolumeNotGrowing") && script.degraded.contains("kubectl proglog replace log-0"))
  }

  @Test("a cloud that refuses a second change for hours is reported and waited for (rook#8033)", arguments: lifetimes)
  func cooldown(lifetime: Int) {
    var script = Script(lifetime)
    script.store(mebibytes: 800)
    script.world.space?.driver = .refuses
    script.store(mebibytes: 1800)
    script.settle(after: 6 * 3600)
    #expect(script.degraded.hasPrefix("VolumeNotGrowing"))
    script.world.space?.driver = .online
    script.settle()
    #expect(script.requests == [3, 3, 3] && script.restarts == 0 && script.isWell)
  }

  @Test("grown volumes keep their size in another class, and shrink only to a size that fits", arguments: [1, Int.max])
  func shrink(lifetime: Int) {
    var script = Script(lifetime)
    script.store(mebibytes: 800)
    script.world.setStorage(["storageClassName": "fast"])
    script.store(mebibytes: 100)
    #expect(script.requests == [2, 2, 2] && script.newClaims == 3)
    script.world.setStorage(["size": "2Gi"])
    script.store(mebibytes: 700)
    script.world.setStorage(["size": "1Gi"])
    script.settle()
    #expect(script.requests == [2, 2, 2] && script.degraded.contains("more than 60 %"))
    script.world.space?.mayShrink = true
    script.store(mebibytes: 600)
    #expect(script.requests == [1, 1, 1] && script.isWell)
  }
}
#endif
