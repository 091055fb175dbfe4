import KubernetesClient

/// The observed state of one ProgLogMirror, apart from its log; all that its plan may depend on.
struct MirrorObservation: Sendable {
  var resource: KubernetesObject
  var sourceSecret: KubernetesObject?
  var clientSecret: KubernetesObject?
  var deployment: KubernetesObject?
  var pods: [KubernetesObject] = []
  var answer = Answer.silent("no leader of the log answers")

  /// The description of the mirror from the log's leader, or the reason why there is none.
  enum Answer: Sendable, Hashable {
    case described(MirrorDescription)
    case silent(String)
  }
}

struct MirrorDescription: Sendable, Hashable {
  /// With those that are promoted.
  var topics = 0
  var promotedTopics = 0
  /// Partitions of the other topics whose copy has stopped for good.
  var haltedPartitions = 0
  /// Nil until a copier has reported to this leader.
  var report: Report?

  struct Report: Sendable, Hashable {
    var lag: Int64 = 0
    var stalledPartitions: Int64 = 0
    var problem = ""
    var lateOffsets: Int64 = 0
    /// In seconds.
    var age: Int64 = 0
    /// How many seconds ago `lag` was true; nil: the source has never told.
    var lagAge: Int64? = 0
  }
}
