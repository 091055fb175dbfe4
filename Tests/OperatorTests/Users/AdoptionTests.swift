import KubernetesClient
import Synchronization
import Testing

@testable import Operator

/// Objects that come back from a backup of Kubernetes.
@Suite struct AdoptionTests {
  private static let spec: JSONValue = [
    "users": [["name": "ada"]], "kafka": ["userPasswords": true], "storage": ["retention": ["whenDeleted": "Delete"]],
  ]

  private func running() async throws -> UserLab {
    let lab = UserLab(Self.spec)
    lab.user("till", ["authentication": "Password"])
    try await lab.settle()
    return lab
  }

  /// The resources get new UIDs and lose their status.
  private func restore(_ lab: UserLab, keepsOwners: Bool) {
    lab.cluster.remove(.progLog, "log")
    lab.cluster.remove(.progLogUser, "till", in: "shop")
    if !keepsOwners {
      for subject in lab.cluster.state.withLock({ $0.objects }).keys where subject.type != .pod {
        lab.cluster.edit(subject.type, subject.key.name, in: subject.key.namespace) {
          $0["metadata"]?["ownerReferences"] = .none
        }
      }
    }
    lab.apply(Self.spec)
    lab.user("till", ["authentication": "Password"])
  }

  private func adopt(_ lab: UserLab, user: String, in namespace: String = "shop") {
    lab.cluster.edit(.progLogUser, user, in: namespace) {
      $0["metadata"]?["annotations"] = [Names.adoptAnnotation: "true"]
    }
  }

  /// Returns the state that clients and records depend on.
  private func kept(_ lab: UserLab) -> [JSONValue] {
    lab.cluster.all(.secret).map { secret in
      var data = secret.content["data"] ?? [:]
      // Without its revision, which rises with every change.
      data["users.yaml"] = (try? PasswordList(secret, key: "users.yaml")).map { .string($0.text) }
      return data
    }
      + (lab.cluster.all(.persistentVolumeClaim) + lab.cluster.all(.pod)).map { JSONValue.string($0.uid) }
  }

  @Test("objects without owners are offered for adoption, and keep their keys and passwords")
  func withoutOwners() async throws {
    let lab = try await running()
    let before = kept(lab)
    restore(lab, keepsOwners: false)
    try await lab.settle()
    let degraded = lab.cluster.condition("Degraded")
    #expect(degraded.reason == "NotOwned")
    #expect(degraded.message?.contains("kubectl annotate proglog log -n default proglog.io/adopt=true") == true)
    #expect(lab.cluster[.secret, "log-ca"]?.controllerUID == nil && kept(lab) == before)

    lab.cluster.annotate(Names.adoptAnnotation, "true")
    try await lab.settle()
    #expect(lab.cluster.condition("Ready").reason == "Serving")
    #expect(lab.ready("till").message.contains("kubectl annotate progloguser till -n shop proglog.io/adopt=true"))
    let logins = try PasswordList(lab.cluster[.secret, "log-logins"], key: "users.yaml")
    #expect(logins?.passwords == [:], "it may be a deleted user's password")

    adopt(lab, user: "till")
    try await lab.settle()
    #expect(lab.ready("till").reason == "Serving" && kept(lab) == before)
  }

  @Test("objects with owners that are gone are adopted in one pass, before the garbage collector takes them")
  func staleOwners() async throws {
    let lab = try await running()
    let before = kept(lab)
    restore(lab, keepsOwners: true)
    lab.subject.sync()
    try await lab.subject.reconcile()
    #expect(lab.cluster.condition("Ready").message?.contains("proglog.io/adopt=true") == true)
    lab.cluster.annotate(Names.adoptAnnotation, "true")
    adopt(lab, user: "till")
    lab.subject.sync()
    try await lab.subject.reconcile()
    try await lab.settle()
    #expect(lab.cluster.condition("Ready").reason == "Serving" && kept(lab) == before)
  }

  @Test("a paused log adopts nothing, and is not Ready")
  func paused() async throws {
    let lab = try await running()
    restore(lab, keepsOwners: false)
    lab.cluster.annotate(Names.adoptAnnotation, "true")
    lab.cluster.annotate(Names.pausedAnnotation, "true")
    try await lab.settle()
    #expect(lab.cluster[.secret, "log-ca"]?.controllerUID == nil && lab.cluster.condition("Ready").status == "False")
  }

  private static let strangers: [JSONValue] = [
    ["labels": [Names.managedByLabel: "Helm"]], ["labels": [Names.instanceLabel: "other"]],
    ["labels": [Names.logNamespaceLabel: "other"]], ["labels": [Names.componentLabel: "user"]],
    ["ownerReferences": [["kind": "SealedSecret", "name": "log", "uid": "other", "controller": true]]],
  ]

  @Test("what is somebody else's is neither offered nor adopted", arguments: strangers)
  func stranger(metadata: JSONValue) async throws {
    let lab = try await running()
    restore(lab, keepsOwners: false)
    lab.cluster.edit(.secret, "log-ca") { $0 = $0.merging(["metadata": metadata]) }
    lab.cluster.annotate(Names.adoptAnnotation, "true")
    let step = try await lab.subject.plan.first { $0.object.name == "log-ca" }
    #expect(step?.isRefused == true && step?.because.contains("adopt") == false)
  }

  @Test("a ProgLogUser cannot adopt the Secret of another user")
  func otherUser() async throws {
    let lab = try await running()
    restore(lab, keepsOwners: false)
    lab.apply(Self.spec.merging(["users": .null]))
    lab.cluster.annotate(Names.adoptAnnotation, "true")
    lab.user("log-user-ada", in: "default")
    adopt(lab, user: "log-user-ada", in: "default")
    let before = lab.cluster[.secret, "log-user-ada"]
    try await lab.settle()
    #expect(lab.ready("log-user-ada", in: "default").reason == "NotOwned")
    #expect(lab.cluster[.secret, "log-user-ada"] == before)
  }
}
