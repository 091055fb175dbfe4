import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// Today's operator takes over what released ones made: nothing restarts that CHANGELOG.md does not announce.
@Suite struct UpgradeTests {
  static let logs =
    ["0.1.0", "0.4.0"].flatMap { release in
      ["plain", "tuned", "pinned"].map { ReleasedLog(release: release, name: $0) }
    }
    + [ReleasedLog(release: "0.1.0", name: "pinned", image: "proglog/logd@sha256:0123456789abcdef")]

  @Test("a log of an old release keeps its pod and its settings, and is upgraded by a full stop", arguments: logs)
  func takenOver(log: ReleasedLog) async throws {
    let cluster = try log.cluster()
    let subject = OperatorUnderTest(cluster)
    let before = Self.uids(of: cluster)
    let pod = cluster[.pod, "log-0"]?.uid
    let template = cluster[.statefulSet, "log"]?.spec["template"]
    #expect(pod != nil && before.count > 5, "\(before)")

    #expect(try await subject.settle())
    #expect(cluster[.pod, "log-0"]?.uid == pod && cluster[.statefulSet, "log"]?.spec["template"] == template)
    #expect(Self.settings(of: cluster).isSubset(of: try log.settings()))
    #expect(cluster.condition("Degraded").message?.contains("0.6.0") == true)
    #expect(cluster.condition("Ready").status == "True")

    cluster.edit(.progLog, "log") { content in
      content["spec"]?["image"] = .none
      content["spec"]?["hibernated"] = true
      // A log of 0.1.0 would otherwise wake with TLS, which is the default.
      content["spec"]?["tls"] = ["mode": "Disabled"]
    }
    #expect(try await subject.settle())
    // Today's servers raise the version as they start.
    cluster.serverState.withLock { state in
      state.supportedVersion = 6
      state.group?.clusterVersion = 6
    }
    cluster.edit(.progLog, "log") { $0["spec"]?["hibernated"] = false }
    #expect(try await subject.settle())
    #expect(Self.image(of: cluster) == "logd:test" && Self.settings(of: cluster).contains("client-addresses-file"))
    #expect(cluster.writes.filter { $0.hasPrefix("delete") } == [])
    let after = Self.uids(of: cluster)
    #expect(before.filter { after[$0.key] != $0.value } == [:], "made anew")
    #expect(subject.servers.changes == [])
    #expect(subject.servers.violations == [])
    #expect(cluster.voters == ["log-0"])
    let options = cluster[.persistentVolumeClaim, "data-log-0"]?.annotations["argocd.argoproj.io/sync-options"]
    #expect(options == "Prune=false,Delete=false")
    #expect(cluster.condition("Ready").status == "True")
    #expect(cluster[.progLog, "log"]?.status["tlsMode"] == "Disabled")

    cluster.forgetWrites()
    #expect(try await subject.settle())
    #expect(cluster.writes == [], "a second operator finds nothing to do")
  }

  /// The operator of 0.6.0 wrote the same template as that of 0.4.0.
  private static func logOfPreviousRelease() throws -> InMemoryCluster {
    let cluster = try ReleasedLog(release: "0.4.0", name: "pinned", image: "proglog/logd:0.6.0").cluster()
    // This is the fingerprint of the recorded StatefulSet with that image.
    cluster.edit(.statefulSet, "log") { $0["metadata"]?["annotations"]?[Names.appliedAnnotation] = "b969bd24f13d81db" }
    cluster.serverState.withLock { state in
      state.supportedVersion = 6
      state.group?.clusterVersion = 6
    }
    return cluster
  }

  @Test("an unmarked template restarts no server, and is kept as the way back while the StatefulSet is recreated")
  func unmarked() async throws {
    let cluster = try Self.logOfPreviousRelease()
    let subject = OperatorUnderTest(cluster)
    #expect(try await subject.settle())
    #expect(cluster.writes.filter { $0.hasPrefix("delete") } == [])
    cluster.edit(.progLog, "log") { $0["spec"]?["image"] = "logd:typo" }
    try await subject.reconcileAfterSync()
    cluster.remove(.statefulSet, "log")
    cluster.edit(.pod, "log-0") { $0["metadata"]?["ownerReferences"] = .none }
    try await subject.reconcileAfterSync()
    #expect(cluster[.configMap, "log-config"]?.annotations[Names.fallbackAnnotation]?.contains("logd:0.6.0") == true)
  }

  /// Returns the UIDs of the objects that must survive: all but pods and events.
  private static func uids(of cluster: InMemoryCluster) -> [String: String] {
    let objects = cluster.state.withLock { $0.objects }
    return objects.reduce(into: [:]) { uids, object in
      if object.key.type != .pod, object.key.type != .event {
        uids["\(object.key.type.kind) \(object.value.name)"] = object.value.uid
      }
    }
  }

  private static func image(of cluster: InMemoryCluster) -> String? {
    cluster[.pod, "log-0"]?.spec["containers"]?.array?.first?["image"]?.string
  }

  private static func settings(of cluster: InMemoryCluster) -> Set<String> {
    let text = cluster[.configMap, "log-config"]?.content[path: "data", "logd.yaml"]?.string ?? ""
    return Set(text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map { String($0.prefix { $0 != ":" }) })
  }
}
