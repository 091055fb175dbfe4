import Foundation
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Tests batches committed by a leader with larger segments.
@Suite("Batches that are larger than a store")
struct LargeBatchTests {
  private static let large = String(repeating: "x", count: 5000)

  @Test("one gets a segment of its own, at any place in the log, and is there after every opening")
  func ownSegment() throws {
    for before in [[], ["a"], ["a", "b"]] {
      let directory = try TemporaryDirectory()
      let log = try Log(directory: directory.path, configuration: small)
      for value in before { try log.add([value]) }
      try log.add([Self.large])
      try log.add([Self.large])
      try log.add(["z"])
      try log.flush()
      let expected = before + [Self.large, Self.large, "z"]
      #expect(try log.values() == expected)
      #expect(log.segmentCount == (before.isEmpty ? 3 : 4))
      // As a crash leaves it, and closed.
      let copy = try Files.copy(directory.path)
      #expect(try Log(directory: copy.path, configuration: small).values() == expected)
      try log.close()
      let again = try Log(directory: directory.path, configuration: small)
      #expect(again.recovery.tornTail == nil && again.rebuiltIndexes == 0)
      try again.add([Self.large])
      try again.flush()
      #expect(try again.values() == expected + [Self.large])
    }
  }

  @Test("it is cut off like any other")
  func truncated() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: small)
    try log.add(["a"])
    let index = log.acceptedEnd.nextIndex
    try log.add([Self.large])
    try log.flush()
    try log.truncate(from: index)
    try log.add([Self.large])
    try log.add(["b"])
    try log.flush()
    #expect(try log.values() == ["a", Self.large, "b"])
  }
}
