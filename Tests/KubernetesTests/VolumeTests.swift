import Foundation
import TestSupport
import Testing

/// Fills the small tmpfs volumes of hack/kube's class `growing`.
@Suite(
  .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"),
  .enabled(if: TestLength.isFull, "waits for minutes: set PROGLOG_LONG_TESTS=1"))
struct VolumeTests {
  /// All sizes are in MiB.
  private static let firstSize = 64
  private static let segmentSize = 4

  @Test("full volumes degrade the log until a topic is deleted")
  func full() async throws {
    try await withLog("full") { log, flags in
      try await fill(flags)
      print(try await log.hasCondition("Degraded", reason: "ProducersRefused", within: .seconds(90)))
      try await log.becomesReady()
      print(try await plugin(["status"], log))
      try await logctl(["topics", "delete", "bulk", "--yes"] + flags)
      try await log.hasCondition("Degraded", reason: "AsExpected")
      #expect(try await claims(log, "spec.resources.requests.storage") == ["64Mi"])
    }
  }

  @Test("volumes grow ahead of a producer, stay so without growTo, and a new server gets their size")
  func growth() async throws {
    try await withLog("growth", growTo: "1Gi") { log, flags in
      let pods = try await log.pods()
      for written in stride(from: 0, to: 4 * Self.firstSize, by: Self.segmentSize) {
        try await Cluster.eventually("the volumes have space beyond \(written)Mi") { () -> Void? in
          // This is twice the reserve for merges.
          if try await sizes(log).allSatisfy({ $0 - written >= min($0 / 2, 10 * Self.segmentSize) }) { return () }
          try await causePass(log)
          return nil
        }
        try #require(try await writeSegment(flags) == nil)
      }
      // The last records may cause another step, which must be over before the sizes are compared.
      try await Cluster.eventually("no volume is tight") { () -> Void? in
        if try await sizes(log).allSatisfy({ $0 / 4 * 3 > 4 * Self.firstSize + 4 * Self.segmentSize }) { return () }
        try await causePass(log)
        return nil
      }
      #expect(try await log.pods() == pods)
      let events = try await Cluster.kubectl(
        "get", "events", "-n", log.namespace, "--field-selector=reason=LargestTopics")
      #expect(events.contains("bulk ("))

      let uids = try await claims(log, "metadata.uid")
      let grown = try await claims(log, "spec.resources.requests.storage")
      try await apply(log, growTo: nil)
      try await log.converges()
      #expect(try await claims(log, "metadata.uid") == uids)
      print(try await plugin(["replace", "log-1", "--yes"], log))
      try await log.converges()
      #expect(try await claims(log, "metadata.uid").subtracting(uids).count == 1)
      #expect(try await claims(log, "status.capacity.storage") == grown)
      #expect(try await members(log).map { $0["role"] as? String } == ["voter", "voter", "voter"])
      print(try await plugin(["status"], log))
    }
  }

  @Test("a resize that fails is reported, and one that needs new pods gets them although the log is full")
  func obstacles() async throws {
    try await withLog("resize") { log, flags in
      func setResize(_ mode: String) async throws {
        try await Cluster.kubectl(
          "annotate", "pvc", "--all", "-n", log.namespace, "--overwrite", "proglog.io/test-resize=\(mode)")
      }
      let pods = try await log.pods()
      try await setResize("refuse")
      try await log.patch(#"{"spec":{"storage":{"size":"128Mi"}}}"#)
      print(try await log.hasCondition("Degraded", reason: "VolumeNotGrowing"))
      try await setResize("restart")
      try await fill(flags)
      try await log.hasCondition("Degraded", reason: "ProducersRefused")
      #expect(try await log.pods() == pods)
      try await log.hasCondition("Degraded", reason: "AsExpected", within: .seconds(600))
      try await Cluster.eventually("all have grown") { try await sizes(log) == [128, 128, 128] ? () : nil }
      try await log.converges()
      #expect(try await writeSegment(flags) == nil)
    }
  }

  private func withLog(
    _ name: String, growTo: String? = nil, _ body: (ProgLogResource, [String]) async throws -> Void
  ) async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace(name, isLong: true) { namespace in
      let log = try ProgLogResource(namespace: namespace)
      try await apply(log, growTo: growTo)
      try await log.converges()
      let flags = try await log.clientFlags()
      try await logctl(["topics", "create", "bulk"] + flags)
      try await body(log, flags)
    }
  }

  private func apply(_ log: ProgLogResource, growTo: String?) async throws {
    var storage = ["size": "\(Self.firstSize)Mi", "storageClassName": "growing"]
    storage["growTo"] = growTo
    try await log.apply(spec: [
      "replicas": 3, "storage": storage, "log": ["maxStoreBytes": Self.segmentSize << 20],
      "acl": ["rules": [["subject": ProgLogResource.user, "object": "bulk", "actions": ["produce", "admin"]]]],
    ])
  }

  /// Saves the minute until the operator looks by itself.
  private func causePass(_ log: ProgLogResource) async throws {
    try await Cluster.kubectl(
      "annotate", "plog", log.name, "-n", log.namespace, "--overwrite", "example.org/look=\(UUID())")
  }

  /// Returns the error, if the records are refused.
  private func writeSegment(_ flags: [String]) async throws -> String? {
    let lines = String(repeating: String(repeating: "x", count: 1 << 16) + "\n", count: Self.segmentSize << 4)
    let result = try await run(
      Products.path("logctl"), ["produce", "--topic", "bulk", "--quiet"] + flags, input: Data(lines.utf8),
      within: .seconds(120))
    return result.status == 0 ? nil : result.errors
  }

  private func fill(_ flags: [String]) async throws {
    let error = try await Cluster.eventually("records are refused", within: .seconds(300)) {
      try await writeSegment(flags)
    }
    #expect(error.contains("space"))
  }

  private func logctl(_ arguments: [String]) async throws {
    let result = try await run(Products.path("logctl"), arguments)
    try #require(result.status == 0, "\(result.errors)")
  }

  private func plugin(_ arguments: [String], _ log: ProgLogResource) async throws -> String {
    let result = try await run(
      Products.path("kubectl-proglog"), arguments + ["-n", log.namespace], within: .seconds(400))
    try #require(result.status == 0, "\(result.output)\(result.errors)")
    return result.output
  }

  private func members(_ log: ProgLogResource) async throws -> [[String: Any]] {
    try await log.status()["members"] as? [[String: Any]] ?? []
  }

  private func sizes(_ log: ProgLogResource) async throws -> [Int] {
    try await members(log).map { ($0["volumeBytes"] as? Int ?? 0) >> 20 }
  }

  private func claims(_ log: ProgLogResource, _ field: String) async throws -> Set<Substring> {
    let text = try await Cluster.kubectl("get", "pvc", "-n", log.namespace, "-o", "jsonpath={.items[*].\(field)}")
    return Set(text.split(separator: " "))
  }
}
