import LogFormat
package import NIOCore
package import ReplicatedState

/// The directory of a merged file, checked against the manifest: all that a member keeps of a file that it has evicted.
package struct FileDirectory: Sendable {
  package let file: MergedFile
  let runs: [StoredRun]

  init(_ file: MergedFile, runs: [StoredRun]) { (self.file, self.runs) = (file, runs) }

  /// - Parameter tail: the end of the file, at least ``bytes(endingWith:)`` of it.
  package init(_ file: MergedFile, tail: ByteBuffer) throws(LogError) {
    self.init(file, runs: try MergedFileReader(MemoryFile(file.name, tail, size: file.bytes)).runs(of: file))
  }

  /// nil unless these are exactly the file's runs, in any order.
  init?(_ file: MergedFile, checking runs: [StoredRun]) {
    // Runs without records share a position with their successor, and the merge wrote them by partition and offset.
    let sorted = runs.sorted {
      ($0.position, $0.run.partition, $0.run.offsets.lowerBound) < (
        $1.position, $1.run.partition, $1.run.offsets.lowerBound
      )
    }
    var tail = ByteBuffer()
    for run in sorted { run.encode(into: &tail) }
    tail.writeMultipleIntegers(UInt32(runs.count), UInt32(0), MergedFileReader.magic, endianness: .little)
    guard let checked = try? FileDirectory(file, tail: tail) else { return nil }
    self = checked
  }

  /// The size of the directory and the trailer, by the trailer that `tail` ends with.
  package static func bytes(endingWith tail: ByteBuffer) -> UInt64 {
    let position = tail.writerIndex - MergedFileReader.trailerBytes
    let count = tail.getInteger(at: position, endianness: .little, as: UInt32.self) ?? 0
    return UInt64(count) * UInt64(StoredRun.encodedBytes) + UInt64(MergedFileReader.trailerBytes)
  }
}
