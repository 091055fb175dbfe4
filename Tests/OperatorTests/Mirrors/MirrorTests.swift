import ArgumentParser
import Certificates
import FoundationEssentials
import KubernetesClient
import Synchronization
import Testing

@testable import Operator

@Suite struct MirrorTests {
  @Test("a mirror gets a copier, reports its lag, and then causes no writes")
  func copies() async throws {
    let lab = try await MirrorLab(log: ["imagePullSecrets": [["name": "hub"]], "securityContext": ["runAsUser": 7]])
    try await lab.pass()
    #expect(lab.reason == "Starting")
    #expect(lab.cluster[.deployment, "shop-mirror"]?.controllerUID == lab.cluster[.progLogMirror, "shop"]?.uid)
    #expect(lab.container?["image"] == "logd:test")
    #expect(lab.template?[path: "spec", "imagePullSecrets"] == [["name": "hub"]])
    #expect(lab.template?[path: "spec", "securityContext", "runAsUser"] == 7)
    // The log's Services must not choose it.
    #expect(lab.template?[path: "metadata", "labels"]?[Names.instanceLabel]?.string == nil)
    lab.runPod(MirrorLab.running(since: 0))
    try await lab.pass()
    #expect(lab.reason == "Copying" && lab.status["lag"] == 7 && lab.status["topics"] == 2)
    lab.cluster.forgetWrites()
    #expect(try await lab.pass() == Reconciler.mirrorInterval)
    #expect(lab.cluster.writes == [])

    lab.setProperties("sasl.password=other")
    try await lab.pass()
    try await lab.pass()
    #expect(lab.reason == "Starting", "the pod has the old password")

    lab.cluster.remove(.progLog, "log")
    try await lab.pass()
    #expect(lab.reason == "LogMissing" && lab.status["lag"]?.integer == nil)
  }

  @Test("the copier runs where the log or its own spec says, survives scaling, and can be suspended")
  func placement() async throws {
    let toleration: JSONValue = ["key": "logs", "operator": "Exists"]
    let log: JSONValue = ["nodeSelector": ["pool": "logs"], "tolerations": [toleration]]
    let lab = try await MirrorLab(log: log)
    try await lab.pass()
    let template = lab.template
    #expect(
      template?[path: "spec", "nodeSelector"] == ["pool": "logs"]
        && template?[path: "spec", "tolerations"] == [toleration])
    lab.cluster.apply(spec: log.merging(["versionDelay": "0s", "replicas": 3]))
    try await lab.pass()
    #expect(lab.template == template)
    let own: JSONValue = [
      "nodeSelector": ["pool": "edge"], "podAnnotations": ["a": "b"], "suspend": true, "renames": ["log": "old"],
    ]
    lab.cluster.edit(.progLogMirror, "shop") { $0 = $0.merging(["spec": own]) }
    try await lab.pass()
    #expect(
      lab.template?[path: "spec", "nodeSelector"] == ["pool": "edge"]
        && lab.template?[path: "metadata", "annotations", "a"] == "b")
    #expect(lab.container?["args"]?.array?.contains("--rename=log=old") == true)
    #expect(lab.cluster[.deployment, "shop-mirror"]?.spec["replicas"] == 0 && lab.reason == "Suspended")
    #expect(lab.status["lag"]?.integer == nil)
  }

  @Test(
    "a ProgLogTopic leaves its name to a mirror until the copier has looked at the source",
    arguments: [
      ("shop.a", [:], true), ("pay.a", [:], false), ("shop.a", ["reason": "Stalled"], true),
      ("shop.a", ["reason": "Copying"], false),
      ("shop.a", ["reason": "CopierCrashing", "topics": 2, "promotedTopics": 2], false),
    ] as [(String, JSONValue, Bool)])
  func topicsWait(topic: String, found: JSONValue, waits: Bool) {
    let status = found.merging([
      "observedGeneration": 1, "conditions": [["type": "Ready", "reason": found["reason"] ?? ""]],
    ])
    let mirror = KubernetesObject([
      "metadata": ["name": "shop", "generation": 1], "spec": MirrorLab.spec, "status": status,
    ])
    #expect(MirrorSelection(mirror).mayYetCreate(topic) == waits)
  }

  @Test("people's texts reach the copier as they are")
  func arguments() async throws {
    let lab = try await MirrorLab()
    lab.cluster.edit(.progLogMirror, "shop") {
      $0 = $0.merging(["spec": ["topics": "-a$(HOME)|b$", "groups": "$$ x", "rate": "20MB", "acls": true]])
    }
    try await lab.pass()
    #expect(
      lab.container?["args"]?.array?.compactMap(\.string) == [
        "mirror", "run", "shop",
        "--addr=log.default.svc:8400" + (0..<9).map { ",log-\($0).log-headless.default.svc:8400" }.joined(),
        "--from=a:9092,b:9092", "--topics=-a$$(HOME)|b$$",
        "--groups=$$$$ x", "--command-config=/etc/proglog-source/client.properties", "--rate=20000000", "--acls",
      ])
    lab.cluster.edit(.progLogMirror, "shop") {
      $0 = $0.merging(["metadata": ["annotations": ["proglog.io/ignore-schema-ids": "true"]]])
    }
    try await lab.pass()
    #expect(lab.container?["args"]?.array?.last == "--ignore-schema-ids")
    lab.cluster.edit(.progLogMirror, "shop") {
      $0 = $0.merging(["spec": ["source": ["registry": ["url": "https://r", "user": "ann", "passwordFile": "secret"]]]])
    }
    try await lab.pass()
    #expect(
      lab.container?["args"]?.array?.compactMap(\.string).filter { $0.hasPrefix("--registry") } == [
        "--registry=https://r", "--registry-password-file=secret", "--registry-user=ann",
      ])
  }

  @Test(
    "with TLS the copier has an administrator's certificate, which is kept until it is due, and the policy lets it in")
  func secured() async throws {
    let lab = try await MirrorLab(log: ["tls": ["mode": "Managed"], "networkPolicy": ["clients": []]])
    try await lab.pass()
    let secret = lab.cluster[.secret, "shop-mirror-client"]
    let pair = try KeyPair(SecretContents(secret), certificate: Names.certificateKey, key: Names.privateKeyKey)
    #expect(try pair.identity().role == .admin)
    #expect(lab.container?["args"]?.array?.contains("--tls-key-file=/etc/proglog-tls/tls.key") == true)
    let rule = lab.cluster[.networkPolicy, "log"]?.spec["ingress"]?.array?.last
    let admitted = try #require(rule?["from"]?.array?.first?[path: "podSelector", "matchLabels"]?.object)
    #expect(admitted.allSatisfy { lab.template?[path: "metadata", "labels"]?[$0.key] == $0.value })
    let template = lab.template
    try await lab.pass()
    #expect(lab.cluster[.secret, "shop-mirror-client"] == secret && lab.template == template)
    lab.cluster.time.withLock { $0 += 7 * 86_400 }
    try await lab.pass()
    #expect(lab.cluster[.secret, "shop-mirror-client"] != secret && lab.template != template)
  }

  private static let refusals: [(String, JSONValue)] = [
    ("InvalidSpec", ["spec": ["topics": "a\n"]]),
    ("InvalidSpec", ["spec": ["source": ["bootstrapServers": ["a:1,b:2"]]]]),
    ("InvalidSpec", ["spec": ["rate": "fast"]]),
    ("SecretMissing", ["spec": ["source": ["secret": "other"]]]),
    ("Paused", ["metadata": ["annotations": ["proglog.io/paused": "true"]]]),
  ]

  @Test("no copier is made for a mirror that cannot have one", arguments: refusals)
  func refused(reason: String, change: JSONValue) async throws {
    let lab = try await MirrorLab()
    lab.cluster.edit(.progLogMirror, "shop") { $0 = $0.merging(change) }
    try await lab.pass()
    #expect(lab.reason == reason && lab.cluster.all(.deployment).isEmpty)
  }

  @Test("nor in another namespace, or over somebody else's Deployment")
  func outOfReach() async throws {
    let lab = try await MirrorLab()
    lab.cluster.edit(.deployment, "shop-mirror") { $0["spec"] = ["replicas": 2] }
    lab.cluster.edit(.progLogMirror, "far", in: "team") {
      $0["spec"] = MirrorLab.spec.merging(["log": ["namespace": "default"]])
    }
    try await lab.pass()
    #expect(lab.reason == "NotOwned" && lab.cluster.all(.deployment).map(\.spec) == [["replicas": 2]])
    #expect(lab.cluster[.progLogMirror, "far", in: "team"]?.condition("Ready")?["reason"] == "InvalidSpec")
  }

  @Test("without the flag a mirror changes nothing")
  func hidden() async throws {
    let lab = try await MirrorLab()
    lab.cluster.forgetWrites()
    #expect(try await OperatorUnderTest(lab.cluster).settle())
    #expect(lab.cluster.writes == [])
    #expect(try !OperatorConfiguration(flags: .parse([]), environment: [:]).servesMirrors)
    #expect(try OperatorConfiguration(flags: .parse(["--mirrors"]), environment: [:]).servesMirrors)
    #expect(
      try OperatorConfiguration(flags: .parse([]), environment: ["PROGLOG_OPERATOR_MIRRORS": "true"]).servesMirrors)
  }

  private static let time: Int64 = 1000
  private static let up = MirrorLab.running(since: 0)
  private static let crash: JSONValue = [
    "lastState": ["terminated": ["exitCode": 1, "message": "connecting\nwrong password\n"]]
  ]
  private static let well = MirrorDescription(topics: 2, report: .init())
  private static let healths: [(JSONValue, MirrorDescription, String)] = [
    (up, well, "Copying"),
    (up.merging(crash), well, "Copying"),
    (up, .init(topics: 2, promotedTopics: 2, report: .init()), "Promoted"),
    (up, .init(topics: 2), "CopierSilent"),
    (up, .init(topics: 2, report: .init(age: 31)), "CopierSilent"),
    (up, .init(report: .init()), "NoTopics"),
    (up, .init(topics: 2, report: .init(stalledPartitions: 1)), "Stalled"),
    (up, .init(topics: 2, haltedPartitions: 1, report: .init()), "Stalled"),
    (up, .init(report: .init(problem: "no broker answers")), "Stalled: no broker answers"),
    (up, .init(topics: 2, promotedTopics: 2, report: .init(lateOffsets: 1)), "LateProducers"),
    (crash, well, "CopierCrashing: the copier ended with status 1: wrong password"),
    (crash.merging(MirrorLab.running(since: time - 9)), well, "CopierCrashing"),
    (MirrorLab.running(since: time - 3), .init(topics: 2, report: .init(age: 9)), "Starting"),
    (["state": ["waiting": ["reason": "ErrImagePull"]]], well, "Starting: pod p does not run yet: ErrImagePull"),
  ]

  @Test("a mirror is ready only while its copier runs, reports and has no problem", arguments: healths)
  func health(container: JSONValue, mirror: MirrorDescription, expected: String) {
    var seen = MirrorObservation(resource: KubernetesObject([:]), answer: .described(mirror))
    let statuses: JSONValue = [container.merging(["name": "copier"])]
    seen.pods = [KubernetesObject(["metadata": ["name": "p"], "status": ["containerStatuses": statuses]])]
    let health = MirrorHealth(seen, time: Self.time)
    #expect("\(health.reason.rawValue): \(health.message)".hasPrefix(expected))
    let status = health.status(of: seen, now: "")
    #expect((status["conditions"]?.array?.first?["status"] == "True") == ["Copying", "Promoted"].contains(expected))
    if health.reason == .silent { #expect(status["lag"]?.integer == nil) }
  }

  @Test("the definition has every field of the status, and the example is valid")
  func manifests() throws {
    func documents(_ name: String) throws -> [JSONValue] {
      let root = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }
      let text = try String(contentsOf: root.appending(path: "manifests/\(name)"), encoding: .utf8)
      return try text.split(separator: "\n---\n").map { try JSONValue(yaml: String($0)) }
    }
    let version = try documents("crd/proglogmirrors.proglog.io.yaml")[0][path: "spec", "versions"]?.array?.first
    let fields = version?[path: "schema", "openAPIV3Schema", "properties", "status", "properties"]?.object
    let seen = MirrorObservation(resource: KubernetesObject([:]), answer: .described(Self.well))
    #expect(fields?.keys.sorted() == MirrorHealth(.copying, "").status(of: seen, now: "").object?.keys.sorted())
    let example = try documents("samples/mirror.yaml").map { KubernetesObject($0) }
    #expect(try MirrorSpec(of: example[0]).rate == 20_000_000)
  }
}
