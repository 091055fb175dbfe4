import NIOCore
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat

struct DirectWriteTests {
  /// No disk accepts direct writes in blocks of 100 bytes, so those fall back to the page cache.
  @Test(arguments: [4096, 100])
  func `Direct writes leave the same files as others, and are read at once`(blockBytes: Int) throws {
    var configuration = Log.Configuration(maximumStoreBytes: 4 << 20, preallocationBytes: 3 << 20, tailCacheBytes: 0)
    configuration.blockBytes = blockBytes
    let stores = try [false, true].map { isDirect in
      let directory = try TemporaryDirectory(isOnDisk: isDirect)
      let log = try Log(directory: directory.path, configuration: configuration)
      configuration.initialIncarnation = log.metadata.incarnation
      var random = SeededGenerator(seed: 1)
      for step in 0..<60 {
        log.writesDirectly = isDirect && step % 10 < 8
        // The large ones take two system calls, and the second begins a segment.
        let length = step % 30 == 5 ? 2_200_000 : Int.random(in: 1...6000, using: &random)
        let batch = log.next([String(repeating: "\(step % 10)", count: length)])
        try log.append([batch])
        try log.flush()
        let isRead = try log.read(from: batch.index, maximumBytes: 1) == [batch]
        #expect(isRead, "step \(step)")
        if step.isMultiple(of: 3) { log.mark() }
        if step % 7 == 6 { try log.truncate(from: batch.index) }
      }
      try log.close()
      return try Files.names(directory.path, Store.suffix).map {
        try DiskFile($0, .reading).read(at: 0, count: 5 << 20)
      }
    }
    let areEqual = stores[0] == stores[1]
    #expect(areEqual && stores[0].count == 2)
  }
}
