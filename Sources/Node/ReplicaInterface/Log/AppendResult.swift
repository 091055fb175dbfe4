package import LogFormat

/// Where the records of a write went: consecutive offsets.
package struct AppendResult: Hashable, Sendable {
  package var partition: PartitionNumber
  package var offset: Offset
  package var count: UInt32
  /// They were there already, from an earlier try.
  package var isDuplicate = false

  package init(partition: PartitionNumber, offset: Offset, count: UInt32, isDuplicate: Bool = false) {
    self.partition = partition
    self.offset = offset
    self.count = count
    self.isDuplicate = isDuplicate
  }
}

/// Where a record of `log` went.
package struct ProducedRecord: Sendable, Equatable {
  package var offset: Offset
  package var term: Term
  /// It was there already, from an earlier try.
  package var isDuplicate = false

  package init(offset: Offset, term: Term, isDuplicate: Bool = false) {
    self.offset = offset
    self.term = term
    self.isDuplicate = isDuplicate
  }
}
