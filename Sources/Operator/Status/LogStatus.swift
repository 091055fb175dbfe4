import KubernetesClient
import ProgLogClient

/// The status of a ProgLog. It is also the operator's memory for leader moves, deletions and recoveries.
typealias LogStatus = StatusObject<LogSchema>

/// The fields of ``LogStatus``. The resource definition in `manifests/crd` describes each of them.
struct LogSchema: ResourceSchema {
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let conditions = StatusField<[StatusObject<ConditionSchema>]>("conditions")
  let installation = StatusField<String>("operator")
  let replicas = StatusField<Int64>("replicas")
  let readyReplicas = StatusField<Int64>("readyReplicas")
  let selector = StatusField<String>("selector")
  let endpoint = StatusField<String>("endpoint")
  let image = StatusField<String>("image")
  let tlsMode = StatusField<ProgLogSpec.TLS.Mode>("tlsMode")
  let clusterID = StatusField<String>("clusterID")
  let firstMember = StatusField<StatusObject<FirstMember>>("firstMember")
  let users = StatusField<[StatusObject<User>]>("users")
  let leader = StatusField<String>("leader")
  let leaderlessSince = StatusField<StatusTime>("leaderlessSince")
  let leaderZone = StatusField<StatusObject<LeaderZone>>("leaderZone")
  let routeKinds = StatusField<[RouteKind]>("routeKinds")
  let members = StatusField<[StatusObject<Member>]>("members")
  let plan = StatusField<[StatusObject<PlanEntry>]>("plan")
  let rollout = StatusField<StatusObject<Rollout>>("rollout")
  let lastValidSpec = StatusField<JSONValue>("lastValidSpec")
  let certificates = StatusField<StatusObject<Certificates>>("certificates")
  let recovery = StatusField<StatusObject<Recovery>>("recovery")
  let lastRecovery = StatusField<StatusObject<LastRecovery>>("lastRecovery")
  let pendingDeletions = StatusField<[StatusObject<TopicDeletion>]>("pendingDeletions")
  let pendingQueueDeletions = StatusField<[StatusObject<QueueDeletion>]>("pendingQueueDeletions")
  let topicOwnersCheckedFor = StatusField<String>("topicOwnersCheckedFor")
  let uncheckedTopicIDs = StatusField<[String]>("uncheckedTopicIDs")
  let heldUntil = StatusField<StatusTime>("heldUntil")
  let archive = StatusField<StatusObject<Archive>>("archive")
  let kafka = StatusField<StatusObject<Kafka>>("kafka")
  let clusterVersion = StatusField<StatusObject<ClusterVersion>>("clusterVersion")
}

extension LogSchema {
  struct FirstMember: StatusSchema {
    let name = StatusField<String>("name")
    let incarnation = StatusField<String>("incarnation")
  }

  struct User: StatusSchema {
    let name = StatusField<String>("name")
    let secret = StatusField<String>("secret")
  }

  struct LeaderZone: StatusSchema {
    let preferred = StatusField<String>("preferred")
    let message = StatusField<String>("message")
    let candidate = StatusField<String>("candidate")
    let term = StatusField<Int64>("term")
    let moveAt = StatusField<StatusTime>("moveAt")
    let attempts = StatusField<Int64>("attempts")
  }

  struct Member: StatusSchema {
    let name = StatusField<String>("name")
    let ready = StatusField<Bool>("ready")
    let node = StatusField<String>("node")
    let zone = StatusField<String>("zone")
    let role = StatusField<ClusterMember.Role>("role")
    let leader = StatusField<Bool>("leader")
    let incarnation = StatusField<String>("incarnation")
    let matchIndex = StatusField<Int64>("matchIndex")
    let commitIndex = StatusField<Int64>("commitIndex")
    let lag = StatusField<Int64>("lag")
    let volumeBytes = StatusField<Int64>("volumeBytes")
    let volumeUsedBytes = StatusField<Int64>("volumeUsedBytes")
    let address = StatusField<String>("address")
    let httpAddress = StatusField<String>("httpAddress")
    let message = StatusField<String>("message")
  }

  struct PlanEntry: StatusSchema {
    let step = StatusField<String>("step")
    let reason = StatusField<String>("reason")
    let heldBackBy = StatusField<String>("heldBackBy")
  }

  struct Rollout: StatusSchema {
    let fallback = StatusField<String>("fallback")
    let formerSpec = StatusField<JSONValue>("formerSpec")
    let template = StatusField<String>("template")
    let omitsPlaceholders = StatusField<Bool>("omitsPlaceholders")
    let awaited = StatusField<StatusObject<AwaitedPod>>("awaited")
    let failure = StatusField<StatusObject<RolloutFailure>>("failure")
  }

  struct AwaitedPod: StatusSchema {
    let pod = StatusField<String>("pod")
    let stopped = StatusField<String>("stopped")
    let started = StatusField<String>("started")
    let others = StatusField<[String]>("others")
    let since = StatusField<StatusTime>("since")
    let lastProgress = StatusField<StatusTime>("lastProgress")
  }

  struct RolloutFailure: StatusSchema {
    let message = StatusField<String>("message")
    let attempt = StatusField<String>("attempt")
    let request = StatusField<String>("request")
    let haltsOthers = StatusField<Bool>("haltsOthers")
  }

  struct Certificates: StatusSchema {
    let authorityExpiry = StatusField<String>("authorityExpiry")
    let earliestExpiry = StatusField<String>("earliestExpiry")
    let rollStage = StatusField<String>("rollStage")
    let lastRoll = StatusField<String>("lastRoll")
  }

  struct Recovery: StatusSchema {
    let token = StatusField<String>("token")
    let clusterID = StatusField<String>("clusterID")
    let survivor = StatusField<String>("survivor")
    let lastIndex = StatusField<Int64>("lastIndex")
    let lostAfter = StatusField<Int64>("lostAfter")
    let message = StatusField<String>("message")
    let abandonedClaims = StatusField<[String]>("abandonedClaims")
  }

  struct LastRecovery: StatusSchema {
    let time = StatusField<StatusTime>("time")
    let abandonedClusterID = StatusField<String>("abandonedClusterID")
    let clusterID = StatusField<String>("clusterID")
    let survivor = StatusField<String>("survivor")
    let lastIndex = StatusField<Int64>("lastIndex")
    let lostAfter = StatusField<Int64>("lostAfter")
    let abandonedClaims = StatusField<[String]>("abandonedClaims")
    let earlierClusterIDs = StatusField<[String]>("earlierClusterIDs")
    let message = StatusField<String>("message")
  }

  struct TopicDeletion: StatusSchema {
    let topic = StatusField<String>("topic")
    let resource = StatusField<String>("resource")
    let time = StatusField<StatusTime>("time")
    let message = StatusField<String>("message")
  }

  struct QueueDeletion: StatusSchema {
    let queue = StatusField<String>("queue")
    let resource = StatusField<String>("resource")
    let time = StatusField<StatusTime>("time")
    let message = StatusField<String>("message")
  }

  struct Archive: StatusSchema {
    let restorableUntil = StatusField<StatusTime>("restorableUntil")
    let problem = StatusField<String>("problem")
    let remote = StatusField<StatusObject<RemoteRecords>>("remote")
  }

  struct RemoteRecords: StatusSchema {
    let bytes = StatusField<Int64>("bytes")
    let borrowedBytes = StatusField<Int64>("borrowedBytes")
    let localBytes = StatusField<Int64>("localBytes")
    let service = StatusField<String>("service")
    let problem = StatusField<String>("problem")
  }

  struct Kafka: StatusSchema {
    let bootstrapServers = StatusField<String>("bootstrapServers")
    let externalBootstrapServers = StatusField<String>("externalBootstrapServers")
    let listeners = StatusField<[StatusObject<Listener>]>("listeners")
  }

  struct Listener: StatusSchema {
    let name = StatusField<String>("name")
    let bootstrapServers = StatusField<String>("bootstrapServers")
    let warning = StatusField<String>("warning")
  }

  struct ClusterVersion: StatusSchema {
    let present = StatusField<Int64>("present")
    let next = StatusField<Int64>("next")
    let nextSince = StatusField<StatusTime>("nextSince")
    let nextDue = StatusField<StatusTime>("nextDue")
  }
}

extension ProgLogSpec.TLS.Mode: StatusValue {}
extension RouteKind: StatusValue {}
extension ClusterMember.Role: StatusValue {}

extension LogStatus {
  func member(_ pod: String) -> StatusObject<LogSchema.Member>? { self.members?.first { $0.name == pod } }
}

extension StatusObject<LogSchema.PlanEntry> {
  /// The text after the name of the reason.
  var because: String? { self.reason?.split(separator: " ", maxSplits: 1).last.map(String.init) }

  func hasReason(_ reason: Step.Reason) -> Bool { self.reason?.hasPrefix("\(reason.rawValue):") == true }
}

extension RouteKind {
  /// `status.routeKinds`: kinds of which the log may still have objects. No cache holds routes, so this is how they are found after
  /// the spec has dropped them.
  static func recorded(in resource: KubernetesObject) -> [RouteKind] {
    LogStatus(of: resource).routeKinds ?? []
  }
}

extension Observation {
  /// The status as earlier passes left it.
  var status: LogStatus { LogStatus(of: resource) }
}
