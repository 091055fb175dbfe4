extension ClientContext {
  /// The records of one batch.
  func makeRecords(
    for partition: PartitionKey, count: Int, producer: Int64? = nil, transaction: SentTransaction? = nil
  ) -> [SentRecord] {
    let isCompacted = partition.belongs(to: .prices)
    return (0..<count).map { _ in
      records.makeRecord(
        for: partition, key: isCompacted ? UInt8(random(in: 0...4)) : nil, isTombstone: isCompacted && oneIn(5),
        producer: producer, transaction: transaction)
    }
  }
}
