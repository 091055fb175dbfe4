import ReplicatedState
import Testing

@testable import CommitLog
@testable import LogFormat

@Suite("Retention")
struct RetentionTests {
  @Test("a log to which nobody writes any more is emptied, goes on where it ended, and is the same after reopening")
  func idleLog() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: small)
    for number in 0..<10 { try log.add(["value \(number)"]) }
    try log.flush()
    #expect(try log.removeSegments(before: Offset(10)) == log.acceptedEnd)
    // Nothing is left to remove: no segment is begun again and again.
    let stores = try Files.names(directory.path, ".store")
    #expect(stores.count == 1)
    try log.removeSegments(before: Offset(10))
    #expect(try Files.names(directory.path, ".store") == stores)
    #expect(throws: LogError.self) { try log.read(from: Offset(9), maximumBytes: 1) }
    try log.add(["after"])
    try log.flush()
    #expect(try log.read(from: Offset(10), maximumBytes: 1).count == 1)
    try log.close()
    let reopened = try Log(directory: directory.path, configuration: small)
    #expect(reopened.startOffset == Offset(10) && reopened.acceptedEnd.nextOffset == Offset(11))
    try reopened.close()
  }

  @Test("what is not flushed is not removed")
  func unflushed() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: small)
    try log.add(["one"])
    try log.flush()
    try log.add(["two"])
    try log.removeSegments(before: Offset(2))
    try log.flush()
    #expect(log.startOffset == Offset(0))
    try log.close()
  }
}
