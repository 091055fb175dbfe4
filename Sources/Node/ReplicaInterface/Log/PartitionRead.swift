package import LogFormat

/// One of several reads that share a turn of a reading thread.
package struct PartitionRead: Sendable {
  package let partition: PartitionNumber
  package let offset: Offset
  package let maximumBytes: Int

  package init(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) {
    self.partition = partition
    self.offset = offset
    self.maximumBytes = maximumBytes
  }
}
