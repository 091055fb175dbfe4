import Foundation
import TestSupport
import Testing

/// Kafka's clients outside the cluster, and the leader's zone.
@Suite(.enabled(if: Cluster.isAvailable, "\(Cluster.reason)"))
struct ExternalAccessTests {
  /// Kubernetes allocates the lowest node ports last.
  private static let bootstrapPort = 30_040
  /// A transfer fails when its election takes over a second. The operator tries after 20 s, and again after 40, 80 and 160 s.
  private static let moveTimeout = Duration.seconds(360)

  @Test("a client outside needs one address and a public authority; routes and the leader's zone show in the status")
  func outside() async throws { try await Self.scenario.value }

  /// Runs once. The test of the operator's rights waits for it too: nothing else reads nodes.
  static let scenario = Task {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("outside") { namespace in
      let log = try ProgLogResource(namespace: namespace)
      try await connect(to: log)
      try await route(log)
    }
  }

  private static func connect(to log: ProgLogResource) async throws {
    let node = try await Cluster.kubectl(
      "get", "nodes", "-o", #"jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}"#)
    let external: [String: Any] = [
      "bootstrapHost": node, "bootstrapNodePort": bootstrapPort, "firstBrokerNodePort": bootstrapPort + 1,
      "brokerHost": node, "certificateSecret": "public",
    ]
    try await log.apply(spec: [
      "replicas": 3, "versionDelay": "0s", "access": ["type": "NodePort"], "service": ["type": "NodePort"],
      "kafka": ["external": external], "leader": ["preferredZone": "b"],
    ])
    try await log.hasCondition("Progressing", reason: "Blocked", within: .seconds(300))
    try await log.hasCondition("Ready", reason: "ExternalCertificateInvalid")
    let message = try await log.hasCondition("Degraded", reason: "ExternalCertificateInvalid")
    #expect(message.contains("it does not exist") && message.contains("no server is in zone b"), "\(message)")
    let pods = try await log.pods()

    let certificate = try await PublicCertificate(names: "IP:\(node),DNS:*.example.com")
    try await Cluster.kubectl(
      "create", "secret", "tls", "public", "-n", log.namespace, "--cert", certificate.chain, "--key", certificate.key)
    let follower = try await log.leader() == "log-2" ? "log-1" : "log-2"
    try await Cluster.kubectl(
      "label", "pod", follower, "-n", log.namespace, "--overwrite", "topology.kubernetes.io/zone=b")
    // A change of a pod makes its kubelet update the volumes at once.
    try await Cluster.kubectl("annotate", "pods", "--all", "-n", log.namespace, "example.org/refresh=1")
    try await log.produce(["hello"])
    try await log.hasCondition("Ready", reason: "Serving")
    try await awaitMove(to: follower, in: log)

    let bootstrap = (try await log.status()["kafka"] as? [String: Any])?["externalBootstrapServers"] as? String ?? ""
    #expect(bootstrap == "\(node):\(bootstrapPort)")
    let files = try await log.credentials.flags()
    let settings = [
      "security.protocol=ssl", "ssl.ca.location=\(certificate.root)", "ssl.certificate.location=\(files[3])",
      "ssl.key.location=\(files[5])",
    ]
    try await Cluster.eventually("kcat reads through the bootstrap address") { () -> Void? in
      let read = try await run(
        "/usr/bin/timeout",
        ["10", "kcat", "-b", bootstrap, "-C", "-t", "log", "-c", "1", "-q"] + settings.flatMap { ["-X", $0] })
      return read.output == "hello\n" ? () : nil
    }
    #expect(try await log.pods() == pods)
    try await expectEventOfMove(from: follower, in: log)
  }

  /// There is no event if an election has moved the leader, or another test has killed the operator in the middle of the move. The
  /// zone then moves on to another server, twice at most.
  private static func expectEventOfMove(from first: String, in log: ProgLogResource) async throws {
    var leader = first
    for movesLeft in [2, 1, 0] {
      // The operator records the event before it writes the status that shows the new leader.
      let reasons = try await Cluster.kubectl("get", "events", "-n", log.namespace, "-o", "jsonpath={.items[*].reason}")
      if reasons.contains("LeaderZonePreferred") { return }
      guard movesLeft > 0 else { throw Cluster.Failure(description: "three moves were no event: \(reasons)") }
      print("\(leader) leads without an event")
      let next = leader == "log-2" ? "log-1" : "log-2"
      try await Cluster.kubectl("label", "pod", leader, "-n", log.namespace, "topology.kubernetes.io/zone-")
      try await Cluster.kubectl("label", "pod", next, "-n", log.namespace, "topology.kubernetes.io/zone=b")
      try await awaitMove(to: next, in: log)
      leader = next
    }
  }

  private static func awaitMove(to pod: String, in log: ProgLogResource) async throws {
    var seen: [String] = []
    defer { print("leadership on its way to \(pod): \(seen)") }
    do {
      try await Cluster.eventually("\(pod) leads", within: moveTimeout) { () -> Void? in
        let status = try await log.status()
        let move = status["leaderZone"] as? [String: Any] ?? [:]
        let state = [status["leader"], move["term"], move["attempts"], move["message"]].compactMap {
          $0.map { "\($0)" }
        }
        if seen.last != state.joined(separator: " ") { seen.append(state.joined(separator: " ")) }
        return status["leader"] as? String == pod ? () : nil
      }
    } catch { throw NeverHappened(description: "\(error); leader, term, attempts and message were \(seen)") }
  }

  /// The cluster has neither an Ingress controller nor Gateway API.
  private static func route(_ log: ProgLogResource) async throws {
    try await allowRoutes(in: log.namespace)
    func patch(_ fields: String) async throws { try await log.patch(#"{"spec":{"kafka":{"external":{\#(fields)}}}}"#) }
    func hosts() async throws -> String {
      try await Cluster.kubectl(
        "get", "ingresses", "-n", log.namespace, "-o", "jsonpath={.items[*].spec.rules[0].host}")
    }
    try await patch(#""bootstrapHost":"kafka.example.com","brokerHost":"{pod}.example.com","ingressClassName":"nginx""#)
    try await log.hasCondition("Ready", reason: "RoutePending")
    #expect(try await hosts() == "log-0.example.com log-1.example.com log-2.example.com kafka.example.com")
    try await patch(#""ingressClassName":null,"gateway":{"name":"edge"}"#)
    let message = try await log.hasCondition("Degraded", reason: "RouteUnsupported")
    #expect(message.contains("which this cluster does not have"), "\(message)")
    #expect(try await hosts() == "")
    try await patch(#""gateway":null"#)
    try await log.hasCondition("Ready", reason: "Serving")
  }

  /// Grants the permissions of the chart's values `rbac.ingresses` and `rbac.tlsRoutes` in one namespace.
  private static func allowRoutes(in namespace: String) async throws {
    let role = """
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: {name: routes}
      rules:
        - apiGroups: [networking.k8s.io, gateway.networking.k8s.io]
          resources: [ingresses, tlsroutes]
          verbs: [get, list, create, patch, delete]
      """
    try await Cluster.kubectl("apply", "-n", namespace, "-f", "-", input: role)
    try await Cluster.kubectl(
      "create", "rolebinding", "routes", "-n", namespace, "--role=routes", "--user=\(Cluster.operatorUser)")
  }
}
