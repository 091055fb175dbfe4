import KubernetesClient
import Logd
import Synchronization
import Testing

@testable import Operator

/// One invalid part of a spec stops only itself.
@Suite struct SpecPartsTests {
  private static let plain: JSONValue = ["name": "plain", "port": 9095, "tls": false]
  private static let reserved: JSONValue = ["labels": ["proglog.io/a": "b"]]
  private static let last: JSONValue = [
    "image": "logd:1", "users": [["name": "ada"], ["name": "bob"]], "kafka": ["listeners": [plain]],
    "resources": ["limits": ["memory": "1Gi"]],
  ]

  @Test(
    arguments: [
      (["resources": ["limits": ["memory": "25Mi"]], "image": "logd:2"], ["image": "logd:2"], ["spec.resources"]),
      (["replaceAfter": "999d", "users": .null], ["users": .null], ["spec.replaceAfter"]),
      (["users": [["name": "ada", "secret": reserved]]], ["users": [["name": "ada"]]], ["spec.users[0]"]),
      (
        ["users": [["name": "-"], ["name": "-"], ["name": "eve"]]], ["users": [["name": "eve"]]], ["spec.users[0]"]
      ),
      (
        ["sidecars": [["name": "a", "ports": [["containerPort": 9095]]]], "image": "logd:2"], ["image": "logd:2"],
        ["spec.sidecars"]
      ),
      (
        ["kafka": ["listeners": [["name": "other", "port": 9092, "tls": false]], "userPasswords": true]],
        ["kafka": ["listeners": [], "userPasswords": true]], ["spec.kafka.listeners[0]"]
      ),
      (["tls": ["mode": "Disabled"], "logLevel": "loud"], [:], ["spec.logLevel", "spec.tls"]),
    ] as [(JSONValue, JSONValue, [String])])
  func `An invalid part keeps its last valid value, and the others apply`(
    change: JSONValue, applied: JSONValue, kept: [String]
  ) throws {
    let read = try SpecParts.read(Self.last.patched(with: change), lastValid: Self.last) { spec throws(InvalidSpec) in
      _ = try ProgLogSpec(of: ProgLogSpecTests.resource(spec))
      return spec
    }
    #expect(read.value == Self.last.patched(with: applied))
    #expect(
      read.faults.count == kept.count && zip(read.faults, kept).allSatisfy { $0.contains("corrected, \($1) ") })
  }

  @Test func `A grant that needs a removed one is left out`() throws {
    let nested: JSONValue = ["namespace": "a", "prefix": "shop.eu.", "subjects": ["shop."]]
    let last = Self.last.merging(["grants": [["namespace": "a", "prefix": "shop."], nested]])
    let read = try SpecParts.read(last.patched(with: ["grants": [nested], "users": .null]), lastValid: last) {
      spec throws(InvalidSpec) in try ProgLogSpec(of: ProgLogSpecTests.resource(spec))
    }
    #expect(read.value.users == [] && read.value.grants == [])
    #expect(read.faults.map { $0.hasSuffix("spec.grants[0] is left out") } == [true])
  }

  @Test(
    arguments: [
      (["image": "logd:2"], "spec.image"), ([:], nil),
      (["resources": ["limits": ["cpu": 1]], "users": .null], "spec.resources.limits and spec.users"),
      (
        ["a": 1, "b": 1, "c": 1, "d": 1, "e": 1, "f": 1, "g": 1],
        "spec.a, spec.b, spec.c, spec.d, spec.e and 2 more fields"
      ),
    ] as [(JSONValue, String?)])
  func `Changed fields are named`(change: JSONValue, names: String?) {
    #expect(SpecParts.changes(from: Self.last, to: Self.last.patched(with: change)) == names)
  }

  @Test(arguments: [true, false])
  func `Beside a wrong setting, users are revoked and certificates renewed`(isLastSpecKnown: Bool) async throws {
    let cluster = InMemoryCluster()
    let defaults = OperatorDefaults(image: "logd:test", settingsCheck: faultOfLogdSettings)
    let base: JSONValue = ["tls": ["mode": "Managed", "leafLifetime": "24h"]]
    cluster.apply(spec: base.merging(["users": [["name": "ada"]], "settings": ["merge-rate": "1Mi"]]))
    try await OperatorUnderTest(cluster, defaults: defaults).settle()
    let pod = cluster[.pod, "log-0"]?.uid
    let expiry = cluster[.progLog, "log"]?.status[path: "certificates", "earliestExpiry"]
    if !isLastSpecKnown { cluster.edit(.progLog, "log") { $0["status"]?["lastValidSpec"] = .none } }
    cluster.apply(spec: base.merging(["settings": ["merge-rate": "fast"]]))
    cluster.time.withLock { $0 += 20 * 3600 }
    try await OperatorUnderTest(cluster, defaults: defaults).settle()
    #expect(cluster[.secret, "log-user-ada"] == nil && cluster[.pod, "log-0"]?.uid == pod)
    #expect(
      cluster[.configMap, "log-config"]?.content[path: "data", Names.aclPolicyFile]?.string?.contains("ada") == false)
    #expect(cluster[.progLog, "log"]?.status[path: "certificates", "earliestExpiry"] != expiry)
    #expect(cluster.condition("Degraded").message?.hasPrefix("spec.settings.merge-rate is not valid") == true)
    #expect(cluster.condition("Stalled").reason == "InvalidSpec" && cluster.condition("Ready").status == "True")
  }

  @Test func `A step names the fields that it is for`() async throws {
    let cluster = InMemoryCluster()
    let subject = OperatorUnderTest(cluster)
    cluster.apply(spec: [:])
    try await subject.settle()
    cluster.apply(spec: ["service": ["annotations": ["a": "b"]]])
    #expect(try await subject.plan.map(\.because) == ["spec.service.annotations changed"])
  }
}
