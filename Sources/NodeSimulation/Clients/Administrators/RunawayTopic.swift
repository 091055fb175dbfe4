import CommitLog
import KafkaProtocol
import NIOCore

/// A topic that fills the disks, until it is deleted. The workload does not finish before that.
final class RunawayTopic {
  private static let partition = PartitionKey(topic: "runaway", index: 0)

  private let client: KafkaClient
  private var isFilling = true
  private var onStopped: (() -> Void)?
  private var id: KafkaID?
  /// Bytes of records that were acknowledged.
  private(set) var byteCount = 0

  /// Writes one record after the other.
  ///
  /// - Parameter onFull: runs once, when a write is refused for the disk or `maximumBytes` are written. The writes end then.
  init(_ context: ClientContext, recordBytes: Int, maximumBytes: Int, onFull: @escaping () -> Void) {
    client = KafkaClient("runaway", context)
    let record = TopicRecord(
      value: ByteBuffer(repeating: 0x55, count: recordBytes), timestamp: Timestamp(milliseconds: 0))
    let request = ProduceRequest([record], to: Self.partition)
    client.create(Self.partition.topic, settings: WorkloadTopic.orders.settings) { [self] in
      client.describeExisting(Self.partition.topic) { [self] topic in
        id = topic.id
        fill(request, recordBytes, maximumBytes, onFull)
      }
    }
  }

  private func fill(_ request: ProduceRequest, _ recordBytes: Int, _ maximumBytes: Int, _ onFull: @escaping () -> Void)
  {
    if let onStopped { return onStopped() }
    client.send(request, to: .leader) { [self] response in
      let error = response?.result?.error
      if error == KafkaErrorCode.none { byteCount += recordBytes }
      if onStopped == nil, error == .storageError || byteCount >= maximumBytes {
        isFilling = false
        return onFull()
      }
      let next = { self.fill(request, recordBytes, maximumBytes, onFull) }
      if error == KafkaErrorCode.none { next() } else { client.backOff(then: next) }
    }
  }

  /// Ends the writes, and deletes the topic. Call it once.
  func delete(then next: @escaping () -> Void) {
    let delete = { [self] in
      onStopped = nil
      client.delete(id ?? .none, at: .anyNode) { [self] in
        client.close()
        next()
      }
    }
    if isFilling { onStopped = delete } else { delete() }
  }
}
