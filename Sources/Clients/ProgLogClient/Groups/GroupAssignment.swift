import ProgLogAPI

/// The partitions that a member reads in one generation of its group.
struct GroupAssignment: Sendable, Hashable {
  struct Topic: Sendable, Hashable {
    var name: String
    var id: String
    /// The number of partitions in the whole topic.
    var partitionCount: Int
    /// The partitions assigned to the member; there may be none.
    var partitions: [Int]
  }

  var member: String
  var generation: Int32
  /// All that the member subscribes to.
  var topics: [Topic]
}

extension GroupAssignment {
  /// nil: the member has to join again.
  init?(_ response: Log_V2_JoinResponse) {
    guard response.hasAssignment else { return nil }
    let topics = response.assignment.topics.map {
      Topic(name: $0.name, id: $0.id, partitionCount: Int($0.partitionCount), partitions: $0.partitions.map { Int($0) })
    }
    self.init(member: response.member, generation: response.assignment.generation, topics: topics)
  }
}

/// Consecutive records of one partition.
struct RecordRun: Sendable, Hashable {
  let source: TopicPartition
  /// Empty if only the position has moved: to where a new group starts, or past the markers of transactions.
  var records: ArraySlice<ConsumedRecord>
  /// The offset to commit once all of them are processed.
  let next: UInt64
}
