extension ClientContext {
  /// The records of one batch.
  func makeRecords(
    for partition: PartitionKey, count: Int, producer: Int64? = nil, transaction: SentTransaction? = nil
  ) -> [SentRecord] {
    (0..<count).map { _ in
      let hasKey = !jobKeys.isEmpty && !partition.belongs(to: .log)
      let (key, isTombstone) = partition.belongs(to: .prices) ? nextPrice() : (hasKey ? pick(jobKeys) : nil, false)
      return records.makeRecord(
        for: partition, key: key, isTombstone: isTombstone, producer: producer, transaction: transaction)
    }
  }

  /// Half of the deleted keys are not written again, because a newer value would hide a lost tombstone.
  private func nextPrice() -> (key: UInt8?, isTombstone: Bool) {
    let slot = random(in: 0...priceKeys.count - 1)
    let (key, isTombstone) = (priceKeys[slot], oneIn(5))
    if isTombstone, oneIn(2) { priceKeys[slot] &+= UInt8(priceKeys.count) }
    return (key, isTombstone)
  }
}
