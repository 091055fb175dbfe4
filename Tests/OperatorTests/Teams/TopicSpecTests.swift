import KubernetesClient
import ProgLogClient
import Testing

@testable import Operator

@Suite struct TopicSpecTests {
  private func read(_ spec: JSONValue) throws(InvalidSpec) -> TopicSpec {
    try TopicSpec(of: KubernetesObject(["metadata": ["name": "x"], "spec": spec]))
  }

  @Test("a size is a number or a quantity")
  func sizes() throws {
    let sizes: [JSONValue] = [1_073_741_824, "1073741824", "1Gi", "1GiB", "1024Mi"]
    for size in sizes {
      #expect(try read(["retentionBytes": size]).retention.bytes == 1 << 30)
      #expect(try read(["config": ["retention.bytes": size, "segment.bytes": size]]).retention.bytes == 1 << 30)
    }
    #expect(try read(["retentionBytes": "1.5k"]).retention.bytes == 1500)
    let refused: [JSONValue] = [0, -1, "0Gi", "500m", "0.5", "2Pi", "1gb", "Gi", true]
    for size in refused { #expect(throws: InvalidSpec.self, "\(size)") { try read(["retentionBytes": size]) } }
  }

  @Test("settings that the servers apply are applied, and the others are named")
  func config() throws {
    let spec = try read([
      "retentionBytes": "1Ki",
      "config": [
        "retention.ms": -1, "retention.bytes": 1024, "cleanup.policy": "delete, compact", "delete.retention.ms": "5000",
        "min.compaction.lag.ms": -1, "min.insync.replicas": 2, "min.cleanable.dirty.ratio": 0.1, "preallocate": true,
        "message.timestamp.type": "CreateTime",
      ],
    ])
    #expect(spec.retention == TopicRetention(age: .milliseconds(Int64.max), bytes: 1024))
    #expect(spec.configWithoutEffect == ["min.cleanable.dirty.ratio", "min.insync.replicas", "preallocate"])
    var present = TopicCleanup()
    (present.minimumLag, present.maximumLag) = (.seconds(1), .seconds(2))
    var expected = TopicCleanup(policy: .compactAndDelete)
    (expected.maximumLag, expected.tombstoneAge) = (.seconds(2), .seconds(5))
    #expect(spec.cleanup(from: present) == expected)
  }

  @Test("nonsense and contradictions are refused by name")
  func refusals() {
    let cases: [(JSONValue, String)] = [
      (["config": ["retension.ms": 1]], "there is no setting retension.ms"),
      (["config": ["retention.ms": "7d"]], "retention.ms is \"7d\": write a number"),
      (["config": ["cleanup.policy": "keep"]], "cleanup.policy is \"keep\""),
      (["config": ["segment.bytes": 1]], "segment.bytes is \"1\""),
      (["config": ["message.timestamp.type": "Now"]], "message.timestamp.type is \"Now\""),
      (["config": ["flush.ms": [1]]], "spec.config.flush.ms must be"), (["config": "a=b"], "must be an object"),
      (["retentionAge": "1s", "config": ["retention.ms": 5]], "contradicts spec.retentionAge"),
      (["retentionBytes": 1, "config": ["retention.bytes": -1]], "contradicts spec.retentionBytes"),
      (["cleanupPolicy": "delete", "config": ["cleanup.policy": "compact"]], "contradicts spec.cleanupPolicy"),
    ]
    for (spec, expected) in cases {
      let error = #expect(throws: InvalidSpec.self) { try read(spec) }
      #expect(error?.description.contains(expected) == true, "\(spec)")
    }
  }
}
