import ProgLogAPI

/// The locked jobs of a queue, and then those that wait for a retry.
public struct QueueJobList: Sendable, Hashable {
  /// The state of a job that the queue has begun with.
  public enum State: String, Sendable, Encodable {
    /// A worker holds it.
    case locked
    /// It waits for a retry, or for its own time.
    case retrying
    /// It waits for its dead letter.
    case retired
  }

  /// One job, without its record.
  public struct Job: Sendable, Hashable, Encodable {
    /// The topic's name.
    public let topic: String
    /// The partition, from 0.
    public let partition: Int
    /// The position in the partition.
    public let offset: UInt64
    /// The job's state.
    public let state: State
    /// The number of its deliveries so far.
    public let deliveryCount: Int
    /// The time until its lock or its backoff ends.
    public let remainingMilliseconds: UInt64

    private enum CodingKeys: String, CodingKey {
      case topic, partition, offset, state
      case deliveryCount = "delivery_count"
      case remainingMilliseconds = "remaining_milliseconds"
    }
  }

  /// Both kinds are in the order of topic, partition and offset.
  public let jobs: [Job]
  /// Whether the limit has left jobs out.
  public let hasMore: Bool

  init(_ list: Proglog_Admin_V1_ListJobsResponse) {
    self.hasMore = list.hasMore_p
    self.jobs = list.jobs.map {
      Job(
        topic: $0.topic, partition: Int($0.partition), offset: $0.offset,
        state: $0.state == .locked ? .locked : $0.state == .retired ? .retired : .retrying,
        deliveryCount: Int($0.deliveryCount), remainingMilliseconds: $0.remainingMilliseconds)
    }
  }
}
