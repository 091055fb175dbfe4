/// How a ``GroupConsumer`` takes part in its group.
public struct GroupConfiguration: Sendable {
  /// The name that the program gives itself. Tools show it, and the member's ID begins with it.
  public var clientName = "proglog-swift"
  /// How long the group waits for a member that has crashed or is cut off, before others get its partitions. From 1
  /// second to 30 minutes. Heartbeats are sent in the background, so this does not limit the time for a record.
  public var sessionTimeout: Duration = .seconds(20)
  /// How long the program may take for a record or a batch. After that the consumer fails, so that others get its
  /// partitions. A rebalance waits this long for the program, too.
  public var processingTimeout: Duration = .seconds(300)
  /// How often the offsets of processed records are committed. After a crash, the records of this long are delivered
  /// again.
  public var commitInterval: Duration = .seconds(1)
  /// The maximum number of records in one of ``GroupConsumer/batches``.
  public var batchRecords = 500
  /// Whether to continue with the oldest record if retention has deleted records that the group had not read. If not,
  /// the consumer fails, so that the loss is noticed.
  public var skipsDeletedRecords = false

  /// A configuration with the default limits.
  public init() {}
}
