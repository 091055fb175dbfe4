import LogFormat
import NIOCore
import Testing

@Suite struct VersionEntryTests {
  private static let versionByte = 3

  @Test(arguments: ClusterVersion.version4.rawValue...ClusterVersion.newest.rawValue)
  func `Each version begins with a magic that the release before it refuses`(number: UInt32) throws {
    let entry = RecordBatch(clusterVersion: ClusterVersion(rawValue: number))
    #expect(Array(entry.buffer.readableBytesView.prefix(4)) == Array("PLB".utf8) + [UInt8(number)])
    for byte in UInt8.min...UInt8.max {
      var bytes = entry.buffer
      bytes.setInteger(byte, at: Self.versionByte)
      let decoded = try? RecordBatch(decoding: &bytes)
      #expect((decoded != nil) == (byte == number), "version byte \(byte)")
    }
  }

  @Test func `The entry of the next version stops this release`() {
    var bytes = RecordBatch(clusterVersion: ClusterVersion(rawValue: ClusterVersion.newest.rawValue + 1)).buffer
    #expect(throws: BatchError.self) { try RecordBatch(decoding: &bytes) }
  }
}
