import ProgLogAPI

/// A record that a queue has locked for this worker.
public struct QueueJob: Sendable, Hashable {
  /// The queue's name.
  public let queue: String
  /// Names this delivery. It is valid until the lock ends.
  public let receipt: String
  /// The topic's name.
  public let topic: String
  /// The partition, from 0.
  public let partition: Int
  /// The position in the partition. With the topic and the partition, it identifies the job across deliveries.
  public let offset: UInt64
  /// The record that was produced.
  public let record: TopicRecord
  /// The number of this delivery, from 1.
  public let deliveryCount: Int
  /// The time for which the record was locked when it was delivered.
  public let lockDuration: Duration

  /// The record's key.
  public var key: [UInt8]? { self.record.key }
  /// The record's value.
  public var value: [UInt8]? { self.record.value }

  /// Creates a job from its parts.
  public init(queue: String, receipt: String, record: ConsumedRecord, deliveryCount: Int, lockDuration: Duration) {
    self.queue = queue
    self.receipt = receipt
    self.topic = record.topic
    self.partition = record.partition
    self.offset = record.offset
    self.record = record.record
    self.deliveryCount = deliveryCount
    self.lockDuration = lockDuration
  }
}

/// A worker's verdict on a job, for calls that acknowledge several.
public struct QueueVerdict: Sendable, Hashable {
  private(set) var message: Log_V2_Acknowledgement

  init(_ job: QueueJob, _ action: Log_V2_Acknowledgement.Action, delay: Duration? = nil) {
    var message = Log_V2_Acknowledgement()
    message.receipt = job.receipt
    message.action = action
    if let delay { message.delayMilliseconds = UInt32(clamping: delay.wholeMilliseconds) }
    self.message = message
  }

  /// The job is done, and is never delivered again.
  public static func accept(_ job: QueueJob) -> Self { Self(job, .accept) }

  /// The job is delivered again after `delay`, or else after the queue's backoff, unless it has reached the delivery limit.
  public static func release(_ job: QueueJob, after delay: Duration? = nil) -> Self {
    Self(job, .release, delay: delay)
  }

  /// The job becomes a dead letter, or is dropped if the queue has no dead-letter topic.
  public static func reject(_ job: QueueJob) -> Self { Self(job, .reject) }

  /// As ``release(_:after:)``, but this delivery does not count.
  public static func postpone(_ job: QueueJob, by delay: Duration? = nil) -> Self { Self(job, .postpone, delay: delay) }

  /// Adds a reason, whose first 512 bytes go into the dead letter if this verdict leads to one.
  public func because(_ reason: String) -> Self {
    var verdict = self
    verdict.message.reason = reason
    return verdict
  }
}

/// The worker no longer holds these jobs, or cannot tell. It can go on with others: the queue delivers every unfinished job again.
public struct QueueLockError: Error, Sendable, Hashable, CustomStringConvertible {
  /// The receipts of the jobs.
  public let receipts: [String]
  /// True: an answer was lost, so the acknowledgement may have taken effect. False: the locks had ended, and it has not.
  public let isOutcomeUnknown: Bool

  /// One line.
  public var description: String {
    (self.isOutcomeUnknown
      ? "the answer to the acknowledgement was lost, and it may have taken effect"
      : "the lock has ended, because it expired, the leader changed, or the job was acknowledged already")
      + ": a job that is not finished is delivered again"
  }
}
