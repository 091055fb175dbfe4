import ProgLogClient

/// Queues, as the caller may see them.
struct QueuesSource: Sendable {
  struct Question: Decodable, Sendable {
    let name: String
  }

  /// The state of a queue, or of one of its partitions.
  struct Figures: Encodable, Sendable {
    let counts: [String: UInt64]
    /// `nil`: nothing is unfinished, or the age is not known yet.
    let ageMilliseconds: Double?
    let problem: String?

    init(_ counts: QueueDescription.Counts, age: Duration?, problem: String?) {
      self.counts = [
        "waiting": counts.waiting, "locked": counts.locked, "inBackoff": counts.inBackoff, "retired": counts.retired,
        "accepted": counts.accepted, "deadLetters": counts.deadLetters, "dropped": counts.dropped,
        "expired": counts.expired,
      ]
      self.ageMilliseconds = counts.unfinished == 0 ? nil : age.map { $0 / Duration.milliseconds(1) }
      self.problem = problem
    }
  }

  struct Partition: Encodable, Sendable {
    let topic: String
    let partition: Int
    let start: UInt64
    let end: UInt64
    let figures: Figures
  }

  struct Queue: Encodable, Sendable {
    let name: String
    let topics: [String]
    let members: Int
    let isPaused: Bool
    let figures: Figures
    /// The list of queues leaves them out.
    let partitions: [Partition]

    init(_ queue: QueueDescription) {
      (self.name, self.topics, self.members) = (queue.name, queue.topics, queue.memberCount)
      self.isPaused = queue.isPaused
      self.figures = Figures(queue.counts, age: queue.oldestAge, problem: queue.problem)
      self.partitions = queue.partitions.map {
        Partition(
          topic: $0.topic, partition: $0.partition, start: $0.startOffset, end: $0.endOffset,
          figures: Figures($0.counts, age: $0.oldestAge, problem: $0.problem))
      }
    }
  }

  struct Setting: Encodable, Sendable {
    let name: String
    let value: String
    let isSet: Bool
  }

  struct Jobs: Encodable, Sendable {
    let jobs: [QueueJobList.Job]
    let hasMore: Bool
  }

  let client: ProgLogClient
  let leader: LeaderCall
  private let shared = SharedAnswer<[Queue]>(lifetime: ClusterMonitor.freshness)

  init(client: ProgLogClient, leader: LeaderCall) { (self.client, self.leader) = (client, leader) }

  func list() async throws -> [Queue] {
    try await self.shared.value { try await self.leader { try await $0.queues(at: $1) }.map { Queue($0) } }
  }

  @Sendable func detail(_ question: Question) async throws -> Queue {
    Queue(try await self.client.describeQueue(question.name))
  }

  @Sendable func jobs(_ question: Question) async throws -> Jobs {
    let list = try await self.client.jobs(inQueue: question.name)
    return Jobs(jobs: list.jobs, hasMore: list.hasMore)
  }

  /// They are a call of their own, because they need another right.
  @Sendable func settings(_ question: Question) async throws -> [Setting] {
    try await self.client.settings(ofGroup: question.name).map {
      Setting(name: $0.name, value: $0.value, isSet: $0.isSet)
    }
  }
}
