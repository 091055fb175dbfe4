import Certificates
import KubernetesClient

/// Decides about an object that has a name which a ProgLog or a ProgLogUser needs, but is not controlled by it.
///
/// A backup of Kubernetes brings objects back without owner references, or with those of resources that now have other UIDs. Such an object
/// is adopted only if a person asks for it, the operator made it for the same purpose, and nothing else controls it.
struct Ownership {
  private let log: Identity
  private let kind: String
  private let key: ObjectKey
  private let uid: String
  private let ownerReference: JSONValue
  private let asksForAdoption: Bool

  /// - Parameter user: nil: the ProgLog is the owner.
  init(_ observation: Observation, user: TeamUser? = nil) {
    log = observation.identity
    kind = user == nil ? ResourceType.progLog.kind : ResourceType.progLogUser.kind
    key = user?.key ?? observation.resource.key
    uid = user?.uid ?? log.uid
    ownerReference = user?.ownerReference ?? log.ownerReference(isController: true)
    asksForAdoption = user?.settings.asksForAdoption ?? observation.resource.asksForAdoption
  }

  /// Nil if the owner controls the object.
  /// - Parameter subject: for a user's Secret, the name that its certificate must have.
  func step(for object: KubernetesObject, _ reference: ObjectReference, subject: String? = nil) -> Step? {
    guard object.controllerUID != uid else { return nil }
    let controller = owners(of: object).first { $0["controller"]?.bool == true }
    let isAdoptable =
      !object.isBeingDeleted && controller.map(isPredecessor) != false && isMadeByOperator(object, subject: subject)
    if isAdoptable, asksForAdoption { return adoption(of: object, reference, adding: [ownerReference]) }
    let offer = "kubectl annotate \(kind.lowercased()) \(key.name) -n \(key.namespace) \(Names.adoptAnnotation)=true"
    if let predecessor = owners(of: object).first(where: isPredecessor)?["uid"]?.string {
      return Step(
        action: .await, object: reference, reason: .deletionPending,
        because: "it still belongs to the deleted \(kind) of the same name (uid \(predecessor))"
          + (isAdoptable ? "; if it was restored from a backup, keep it with: \(offer)" : ""))
    }
    let holder = controller.map { " but by \($0["kind"]?.string ?? "") \($0["name"]?.string ?? "")" } ?? ""
    let because =
      isAdoptable
      ? "it was made for a \(kind) of this name and has lost its owner, as in a restore from a backup; keep it with: \(offer)"
      : "the name is taken by an object that is not controlled by this \(kind)\(holder); delete or rename it, or choose another name"
    return Step(action: .refuse, object: reference, reason: .notOwned, because: because)
  }

  /// A claim needs no owner, but the garbage collector deletes one whose owner is gone.
  func step(forClaim claim: KubernetesObject) -> Step? {
    guard asksForAdoption, !claim.isBeingDeleted, claim.controllerUID == nil,
      owners(of: claim).contains(where: isPredecessor)
    else { return nil }
    return adoption(of: claim, ObjectReference(type: .persistentVolumeClaim, name: claim.name), adding: [])
  }

  private func adoption(of object: KubernetesObject, _ reference: ObjectReference, adding: [JSONValue]) -> Step {
    let others = owners(of: object).filter { !isPredecessor($0) && $0["uid"]?.string != uid }
    return Step(
      action: .adopt(owners: others + adding, resourceVersion: object.resourceVersion), object: reference,
      reason: .adopted, because: "\(kind) \(key) has the annotation \(Names.adoptAnnotation)")
  }

  private func owners(of object: KubernetesObject) -> [JSONValue] { object.metadata["ownerReferences"]?.array ?? [] }

  /// An owner is in its object's namespace, so one with our kind and name and another UID no longer exists.
  private func isPredecessor(_ owner: JSONValue) -> Bool {
    owner["kind"]?.string == kind && owner["name"]?.string == key.name && owner["uid"]?.string != uid
  }

  private func isMadeByOperator(_ object: KubernetesObject, subject: String?) -> Bool {
    guard object.labels[Names.managedByLabel] == Names.fieldManager, object.log == log.key(log.name),
      object.annotations[Names.appliedAnnotation] != nil
    else { return false }
    guard object.labels[Names.componentLabel] == Names.Component.user.rawValue else { return subject == nil }
    let pair = try? KeyPair(SecretContents(object), certificate: Names.certificateKey, key: Names.privateKeyKey)
    return subject != nil && (try? pair?.identity())?.commonName == subject
  }
}

extension KubernetesObject {
  var asksForAdoption: Bool { annotations[Names.adoptAnnotation]?.lowercased() == "true" }
}

extension Names {
  /// On a ProgLog or a ProgLogUser, `true`: it takes over the objects that were made for an earlier one of its name.
  static let adoptAnnotation = "proglog.io/adopt"
}
