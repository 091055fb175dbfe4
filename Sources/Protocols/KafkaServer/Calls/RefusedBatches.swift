import KafkaProtocol
import LogFormat
import ReplicatedState

/// Keeps the batches that an idempotent producer has in flight on one connection from overtaking one that it is going to send again.
/// A value.
///
/// The log's verdict on such a batch would do harm either way. If it does not know the producer, it stores the batch, and the earlier
/// one can never follow. If it does, it reports a gap; librdkafka then raises its epoch, and duplicates any batch whose outcome was unknown.
struct RefusedBatches {
  private struct Refusal {
    var epoch: Int16
    /// The sequence number of the last batch that was refused.
    var sequence: Int32
    var code: KafkaErrorCode
  }

  /// About 12 KiB for a connection.
  static let maximumPartitions = 256

  /// By a hash of producer and partition, since a topic's name may be long. A collision costs one retry.
  private var refusals: [Int: Refusal] = [:]

  /// Refuses batches until the producer goes back to an earlier sequence. If it has sent the missing batch to another leader
  /// meanwhile, that is its retry of the first batch that is refused here.
  mutating func admit(_ producer: TopicProducer, topic: String, partition: Int32) throws(KafkaFailure) {
    guard !refusals.isEmpty else { return }
    let key = Self.key(producer, topic, partition)
    guard var refusal = refusals.removeValue(forKey: key), refusal.epoch == producer.epoch,
      producer.isAhead(of: refusal.sequence)
    else { return }
    refusal.sequence = producer.sequence
    refusals[key] = refusal
    throw KafkaFailure(refusal.code, "an earlier batch of this producer was refused; send this one again after it")
  }

  /// A batch was refused with that code.
  ///
  /// - Returns: false if that cannot be remembered. No further request of the connection may begin then.
  mutating func note(_ code: KafkaErrorCode, for producer: TopicProducer, topic: String, partition: Int32) -> Bool {
    // Java splits a batch that is too large, and sends the parts under its sequences.
    guard code.isRetriable || code == .messageTooLarge else { return true }
    let key = Self.key(producer, topic, partition)
    guard refusals[key] == nil else { return true }
    guard refusals.count < Self.maximumPartitions else { return false }
    refusals[key] = Refusal(
      epoch: producer.epoch, sequence: producer.sequence, code: code == .notLeaderOrFollower ? code : .requestTimedOut)
    return true
  }

  private static func key(_ producer: TopicProducer, _ topic: String, _ partition: Int32) -> Int {
    var hasher = Hasher()
    hasher.combine(producer.id)
    hasher.combine(topic)
    hasher.combine(partition)
    return hasher.finalize()
  }
}
