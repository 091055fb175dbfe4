/// One target's results in one round, and the resources its processes used.
struct Turn {
  /// The number of records that were acknowledged.
  var records: Double
  var seconds: Double
  /// The CPU time of all of the target's processes, in user and kernel mode.
  var processorSeconds: Double
  /// The bytes written by all of the target's processes, in whole pages.
  var writtenBytes: Double

  var rate: Double { records / seconds }
  var processorMicroseconds: Double { processorSeconds / records * 1e6 }

  /// Bytes that the disk gets for each byte of the records, on one replica of `replicas`.
  func bytesWritten(perByteOf recordBytes: Int, replicas: Int) -> Double {
    writtenBytes / (records * Double(recordBytes) * Double(replicas))
  }
}

extension [Turn] {
  var rates: [Double] { map(\.rate) }
  var processorMicroseconds: [Double] { map(\.processorMicroseconds) }
}
