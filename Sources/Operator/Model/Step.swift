import Basics
import KubernetesClient
import ProgLogClient

/// One thing that is to be done, waited for, or cannot be done, and why.
struct Step: Sendable, Hashable {
  var action: Action
  var object: ObjectReference
  var reason: Reason
  /// Says why in a clause that can follow `because`.
  var because: String
  /// The condition that must hold before this step may be taken; nil when it may be taken now.
  var heldBackBy: String?
  /// In whose words it was refused, if it was tried.
  var refusal: String?
  /// The ProgLogUser that it is for, whose status reports it instead of the log's.
  var user: ObjectKey?
  /// Whether it is about a server that has failed, as opposed to one that was stopped or is starting.
  var isFailure = false
  /// Whether it stops a pod so that its server tries a change, at the latest when the rollout is ready for that.
  var triesChange = false

  enum Action: Sendable, Hashable {
    case create(DesiredObject)
    case change(DesiredObject)
    /// Deletes that very object.
    case delete(uid: String)
    /// Deletes that very StatefulSet and leaves its pods running, for settings that it cannot change.
    case orphan(uid: String)
    /// Deletes a pod, which the StatefulSet controller then makes anew.
    case restart(onlyIf: DeletePreconditions)
    /// Removes that very pod, whose kubelet cannot confirm that it has ended.
    case forceDelete(uid: String)
    /// Sends a merge patch for a PersistentVolume; see `KeptVolume`.
    case patchVolume(JSONValue)
    /// Annotates a pod, upon which its kubelet updates its files at once.
    case refresh(FileRefresh)
    /// Asks a member of the cluster for a change of it.
    case administer(MembershipChange)
    /// Replaces the owner references of that very version of an object, and nothing else.
    case adopt(owners: [JSONValue], resourceVersion: String)
    /// Keys and certificates, which the shell makes, for keys are random.
    case certify(CertificateWork)
    /// Others have to do something first: the StatefulSet controller, a node, a load balancer.
    case await
    /// A person has to do something first.
    case refuse
  }

  /// A request to a member's admin API; `at` is the pod that receives it.
  enum MembershipChange: Sendable, Hashable {
    case bootstrap(at: String, clusterID: String)
    case add(NodeIdentity, address: String, at: String)
    case promote(String, at: String)
    case remove(String, at: String)
    /// - Parameter to: nil: whoever is the most caught up.
    case transferLeadership(to: String?, at: String)
    case recover(at: String, RecoveryClaim)
    /// - Parameter supportedBy: the newest version that each member supports.
    case raiseVersion(to: UInt32, supportedBy: [NodeIdentity: UInt32], at: String)
    /// - Parameter until: in seconds since 1970.
    case setHold(until: Int64, at: String)
    case endHold(until: Int64, at: String)
    /// The contents may be passwords, and must not be printed.
    case overrideFiles([ReloadedFile: [String]], at: String)
  }

  /// The state on which the decision to recover from a lost quorum was based. The node refuses if it finds another.
  struct RecoveryClaim: Sendable, Hashable {
    /// The cluster that is given up, and the one that goes on.
    var clusterID: String
    var newClusterID: String
    /// The last entry of the survivor's log.
    var lastIndex: UInt64
    var usesArchive = true
  }

  /// Goes into logs, events, conditions and status as it is.
  enum Reason: String, Sendable {
    case missing = "Missing"
    case specChanged = "SpecChanged"
    /// The spec is the same, and something else that the object follows has changed.
    case outdated = "Outdated"
    case drifted = "Drifted"
    case surplus = "Surplus"
    case retentionChanged = "RetentionChanged"
    case templateChanged = "TemplateChanged"
    /// Not by the spec, but by another version or other flags of the operator.
    case operatorChanged = "OperatorChanged"
    case tryingChange = "TryingChange"
    case notReady = "NotReady"
    case storageGrown = "StorageGrown"
    case volumeTight = "VolumeTight"
    case resizePending = "FileSystemResizePending"
    case requestLowered = "RequestLowered"
    case storageReplaced = "StorageReplaced"
    case volumeTrial = "VolumeTrial"
    case scalingUp = "ScalingUp"
    case scalingDown = "ScalingDown"
    case hibernating = "Hibernating"
    case waking = "Waking"
    case firstStart = "FirstStart"
    case memberMissing = "MemberMissing"
    case memberCaughtUp = "MemberCaughtUp"
    case memberWiped = "MemberWiped"
    case memberSurplus = "MemberSurplus"
    case memberReplaced = "MemberReplaced"
    case volumeKept = "VolumeKept"
    case volumeTakenBack = "VolumeTakenBack"
    case volumeReleased = "VolumeReleased"
    case spreading = "Spreading"
    case leaderUnfit = "LeaderUnfit"
    case leaderMustMove = "LeaderMustMove"
    case leaderZonePreferred = "LeaderZonePreferred"
    case recovering = "Recovering"
    case versionSupported = "VersionSupported"
    case holdChanged = "HoldChanged"
    case certificateMissing = "CertificateMissing"
    case certificateExpiring = "CertificateExpiring"
    case certificateNamesChanged = "CertificateNamesChanged"
    case certificateAuthorityChanged = "CertificateAuthorityChanged"
    case authorityRoll = "AuthorityRoll"
    case addressChanged = "AddressChanged"
    case userRemoved = "UserRemoved"
    case passwordsChanged = "PasswordsChanged"
    case passwordReplaced = "PasswordReplaced"
    case adopted = "Adopted"
    /// Its server is to get another one; refused where nobody else has the records.
    case claimDeleted = "ClaimDeleted"

    case templatePending = "TemplatePending"
    case podNotReady = "PodNotReady"
    case addressPending = "AddressPending"
    case routePending = "RoutePending"
    case externalCertificatePending = "ExternalCertificatePending"
    case deletionPending = "DeletionPending"
    case memberSilent = "MemberSilent"
    case memberCatchingUp = "MemberCatchingUp"
    case leaderMissing = "LeaderMissing"
    case changeInFlight = "ChangeInFlight"
    case trustSpreading = "TrustSpreading"
    case secretMissing = "SecretMissing"
    case certificatePending = "CertificatePending"
    case nodeDrained = "NodeDrained"
    case passwordPending = "PasswordPending"
    case configurationPending = "ConfigurationPending"

    case invalidSpec = "InvalidSpec"
    case notOwned = "NotOwned"
    case podRefused = "PodRefused"
    case storageImmutable = "StorageImmutable"
    case storageUnavailable = "StorageUnavailable"
    case podUnschedulable = "PodUnschedulable"
    case volumeLost = "VolumeLost"
    case nodeLost = "NodeLost"
    case serverCrashing = "ServerCrashing"
    case quorumColocated = "QuorumColocated"
    case replacementRefused = "ReplacementRefused"
    case successorFailed = "SuccessorFailed"
    case restartBlocked = "RestartBlocked"
    case upgradeBlocked = "UpgradeBlocked"
    case changeTakenBack = "ChangeTakenBack"
    case podCannotStart = "PodCannotStart"
    case issuerUnavailable = "IssuerUnavailable"
    case archiveFailing = "ArchiveFailing"
    case producersRefused = "ProducersRefused"
    case volumeFull = "VolumeFull"
    case volumeNotGrowing = "VolumeNotGrowing"
    case volumeAtLimit = "VolumeAtLimit"
    case serverProblem = "ServerProblem"
    case localBytesTooLarge = "LocalBytesTooLarge"
    case serviceImmutable = "ServiceImmutable"
    case addressInvalid = "AddressInvalid"
    case exposedWithoutConsent = "ExposedWithoutConsent"
    case routeUnsupported = "RouteUnsupported"
    case routeNotAccepted = "RouteNotAccepted"
    case externalCertificateInvalid = "ExternalCertificateInvalid"
    case zoneUnavailable = "ZoneUnavailable"
    case tlsModeImmutable = "TLSModeImmutable"
    case certificateInvalid = "CertificateInvalid"
    case restoreFailed = "RestoreFailed"
    case restoreSkipped = "RestoreSkipped"
    case clusterLost = "ClusterLost"
    case clustersDiffer = "ClustersDiffer"
    case quorumLost = "QuorumLost"
    case unknownMember = "UnknownMember"
    case usersSecretMissing = "UsersSecretMissing"
    case usersSecretInvalid = "UsersSecretInvalid"
    case passwordsDisabled = "PasswordsDisabled"
    case tooManyUsers = "TooManyUsers"
    case accessListMissing = "AccessListMissing"
    case accessListInvalid = "AccessListInvalid"
    case staleClaims = "StaleClaims"
    case holdInvalid = "HoldInvalid"
    case configurationIgnored = "ConfigurationIgnored"
  }
}

extension Step.Action {
  /// The object that it writes.
  var desired: DesiredObject? {
    switch self {
    case .create(let desired), .change(let desired): desired
    default: nil
    }
  }
}

extension Step {
  static let otherCommonMetadata = "spec.commonLabels or spec.commonAnnotations changed since it was last written"

  /// Whether the operator may take the step now.
  var isExecutable: Bool { heldBackBy == nil && !isWaiting && !isRefused }
  var isRefused: Bool { action == .refuse }
  var isWaiting: Bool { action == .await }
  var stopsPod: Bool {
    switch action {
    case .restart, .forceDelete: true
    default: false
    }
  }
  /// Whether it ends servers, changes a claim, or lets go of a server for the sake of its claim: not by what caches show alone.
  var needsConfirmation: Bool {
    guard isExecutable else { return false }
    switch action {
    case .restart, .forceDelete, .patchVolume: return true
    case .create(let desired), .change(let desired):
      return desired.requiredVersion != nil || desired.type == .statefulSet && desired.object.spec["replicas"] == 0
    case .administer(.remove): return reason == .claimDeleted || reason == .memberReplaced
    case .delete: return reason == .storageReplaced || reason == .memberReplaced
    default: return false
    }
  }

  var verb: String {
    switch action {
    case .create: "create"
    case .change, .patchVolume: "change"
    case .delete: "delete"
    case .orphan: "replace"
    case .restart: "restart"
    case .forceDelete: "force the deletion of"
    case .refresh: "refresh the files of"
    case .administer(let change): change.verb
    case .certify(let work): work.verb
    case .adopt: "adopt"
    case .await: "wait for"
    case .refuse: "refuse"
    }
  }

  /// Such as `create Service log-0`.
  var title: String {
    guard case .administer(let change) = action else { return "\(verb) \(object)" }
    return "\(verb) \(object)\(change.complement)"
  }
}

extension Step: CustomStringConvertible {
  var description: String {
    "\(title) (\(reason.rawValue): \(because))" + (heldBackBy.map { "; held back: \($0)" } ?? "")
  }
}

extension Step.MembershipChange {
  var verb: String {
    switch self {
    case .bootstrap: "bootstrap the cluster on"
    case .add: "add"
    case .promote: "promote"
    case .remove: "remove"
    case .transferLeadership: "move leadership off"
    case .recover: "recover the cluster from"
    case .raiseVersion: "raise the cluster's version on"
    case .setHold: "hold retention and merges on"
    case .endHold: "end the hold on"
    case .overrideFiles: "send the current files to"
    }
  }

  /// The text that follows the pod's name in a step's title.
  fileprivate var complement: String {
    switch self {
    case .add: " as a learner"
    case .promote: " to a voter"
    case .remove: " from the cluster"
    case .recover: " alone"
    case .bootstrap, .transferLeadership, .raiseVersion, .setHold, .endHold, .overrideFiles: ""
    }
  }
}
