import LogFormat
import NIOCore
import ReplicatedState

extension MergedFiles {
  /// Returns a checksum of the batches in these files, which depends neither on the bytes that a codec has made nor on
  /// where runs and files end.
  func checksumOfRecords(in files: [MergedFile]) throws -> UInt32 {
    var checksum: UInt32 = 0
    func add(_ bytes: ByteBuffer) {
      checksum = bytes.withUnsafeReadableBytes { CRC32C.checksum($0, continuing: checksum) }
    }
    for file in files {
      let reader = try MergedFileReader(file.name, in: directory)
      for stored in try reader.runs(of: file) {
        for block in try reader.blocks(of: stored) {
          for merged in try reader.batches(in: block, of: stored.run.partition) {
            var place = ByteBuffer()
            place.writeMultipleIntegers(stored.run.partition.rawValue, merged.appendTime.microseconds)
            add(place)
            var available = RecordBatch.maximumDecompressedBytes
            guard case .topic(let batch) = merged.contents else {
              add(merged.buffer)
              continue
            }
            let plain = try batch.decompressed(available: &available).buffer
            // The header has the checksum of the records.
            add(ByteBuffer(bytes: plain.readableBytesView.prefix(TopicBatch.headerBytes)))
          }
        }
      }
    }
    return checksum
  }
}
