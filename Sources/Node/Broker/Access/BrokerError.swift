package import Authorization
import CommitLog
package import LogFormat
package import ReplicaInterface
package import ReplicatedState

/// Why the broker did not do something. Each protocol has one exhaustive `switch` from it to its own codes.
package enum BrokerError: Error, Sendable {
  case unauthenticated(String)
  case denied(PermissionDenied)
  /// A request that no table knows is closed to all.
  case noAccessRule
  case overLimit(UsageRefusal)
  case memory(MemoryShortage)
  case table(any TableRefusal)
  case invalidName(TopicNameError)
  case reservedTopic(ReservedTopic)
  /// The cluster could not honour this `max.message.bytes`.
  case batchLimitTooHigh(UInt64, maximum: Int)
  /// The topic is missing, or the topics do not allow a change.
  case topic(TopicRefusal)
  case unknownPartition(Int, topic: TopicName, count: Int)
  /// A value in the request is out of range; the text says which, and what to write.
  case invalid(String)
  case version(VersionRaise.Refusal)
  /// This node cannot tell whether something is missing.
  case unconfirmed(EndUnconfirmed)
  /// Topic `log` has neither keys nor headers.
  case valuesOnly
  case batch(BatchRefusal)
  case unexpectedEnds(UnexpectedEnds)
  case undelete(UndeleteRefusal)
  case notWritten(ProduceError)
  case coordinator(CoordinatorError)
  case queue(QueueRefusal)
  case outOfRange(Offset, LogExtent)
  /// The topic was deleted while it was read.
  case partitionDeleted
  /// The disk failed, or a batch is damaged. The error is nil if the record was not found though the partition has its offset.
  case unreadable(Offset, (any Error)?)
  case timeNotFound(any Error)

  package static func access(_ refusal: AccessRefusal) -> Self { .table(refusal) }
  package static func mirror(_ refusal: MirrorRefusal) -> Self { .table(refusal) }

  /// - Parameter error: from decompressing or reading the batch that holds `offset`.
  package init(reading offset: Offset, _ error: any Error) {
    self = (error as? MemoryShortage).map(Self.memory) ?? .unreadable(offset, error)
  }

  init(_ failure: Command.Failure) {
    self =
      switch failure {
      case .topic(let refusal): .topic(refusal)
      case .table(let refusal): .table(refusal)
      case .invalid(let problem): .invalid(problem)
      case .version(let refusal): .version(refusal)
      case .notWritten(let error): .notWritten(error)
      }
  }
}

extension BrokerError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .unauthenticated(let reason): reason
    case .denied(let refusal): "\(refusal)"
    case .noAccessRule: "this server has no access rule for this request"
    case .overLimit(let refusal): refusal.description
    case .memory(let shortage): shortage.description
    case .table(let refusal): refusal.description
    case .invalidName(let error): "topic: \(error)"
    case .reservedTopic(let topic): topic.description
    case .batchLimitTooHigh(let bytes, let maximum):
      "max.message.bytes is \(bytes), but this cluster takes batches of at most \(maximum) bytes: write that or less, "
        + "or raise max-batch-bytes and max-store-bytes of all servers"
    case .topic(let refusal): "\(refusal)"
    case .unknownPartition(let index, let topic, let count):
      "topic \"\(topic)\" has no partition \(index): "
        + (count == 1 ? "its only partition is 0" : "its partitions are 0 to \(count - 1)")
    case .invalid(let problem): problem
    case .version(let refusal): refusal.description
    case .unconfirmed(let error): error.description
    case .valuesOnly:
      "records of topic \"\(TopicName.log)\" have a value, and neither key nor headers, and its only partition is 0; "
        + "create another topic for these"
    case .batch(let refusal): refusal.description
    case .unexpectedEnds(let refusal): refusal.description
    case .undelete(let refusal): refusal.description
    case .notWritten(let error): error.description
    case .coordinator(let error): error.description
    case .queue(let refusal): refusal.description
    case .outOfRange(let offset, let extent):
      LogError.outOfRange(requested: offset, start: extent.start, end: extent.end).description
    case .partitionDeleted: ProduceError.partitionDeleted.description
    case .unreadable(let offset, nil): "the record at \(offset) could not be found; try again"
    case .unreadable(_, let error?), .timeNotFound(let error): "\(error)"
    }
  }
}
