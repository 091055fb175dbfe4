import NIOCore
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// The frame of cluster version 4, which earlier releases must refuse.
@Suite struct Version4Tests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func formats() throws -> [UInt8] {
    try Files.names(directory.path, Store.suffix).sorted().map { try Files.read($0)[3] }
  }

  @Test func `The entry that begins the version begins a store of format 4, which goes if that entry is truncated`()
    throws
  {
    let log = try Log(directory: directory.path, configuration: medium)
    for version in [ClusterVersion.version3, .version4] { try log.write(RecordBatch(clusterVersion: version)) }
    #expect(try formats() == [3, 4])
    let state = log.derivedState
    try log.truncate(from: LogIndex(2))
    #expect(try formats() == [3])
    // A member that gets a snapshot never sees that entry.
    try log.reset(to: LogEnd(nextIndex: LogIndex(9), nextOffset: Offset(0), lastTerm: Term(1)), state: state)
    #expect(try formats() == [4])
  }

  @Test func `That entry has format 4, and no other may`() throws {
    for (version, format) in [(ClusterVersion.version3, UInt8(2)), (.version4, 4)] {
      let entry = RecordBatch(clusterVersion: version)
      #expect(entry.buffer.getInteger(at: 3, as: UInt8.self) == format)
      for written in UInt8(0)...5 {
        var bytes = entry.buffer
        bytes.setInteger(written, at: 3)
        let decoded = try? RecordBatch(decoding: &bytes)
        #expect(decoded?.clusterVersion == (written == format ? version : nil), "format \(written)")
      }
    }
  }

  /// A store's header has 31 bits for a position in its checkpoint, and an object of an archive has less than 2 GiB.
  @Test func `The largest state fits into a store and into a base`() {
    #expect(DerivedState.maximumReplicaBytes + Manifest.maximumEncodedBytes + Manifest.maximumStoredBytes < 2 << 30)
  }

  @Test func `Queues are replayed if the checkpoints leave them out`() throws {
    var configuration = small
    configuration.maximumInlineTableBytes = 0
    let log = try Log(directory: directory.path, configuration: configuration)
    try log.write(RecordBatch(clusterVersion: .version4))
    for number in 0..<50 {
      try log.write(StateChange(QueueChanges([QueueChange("queue \(number)", .declare(user: "ann"))])))
    }
    let state = log.derivedState
    #expect(log.segmentCount > 2 && state.queues["queue 0"]?.isQueue == true)
    try log.close()
    #expect(try Log(directory: directory.path, configuration: configuration).derivedState == state)
  }
}
