import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState
import Synchronization
import Testing

@testable import Replication

@Suite struct DeletionLogTests {
  private final class Lines: Sendable {
    let all = Mutex<[String]>([])
  }

  private struct Handler: LogHandler {
    let lines: Lines
    var metadata = Logger.Metadata()
    var logLevel = Logger.Level.info

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
      get { metadata[key] }
      set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
      let values = (event.metadata ?? [:]).sorted { $0.key < $1.key }.map { "\($0.value)" }
      lines.all.withLock { $0.append(values.joined(separator: " | ")) }
    }
  }

  @Test func `A busy rule is counted beyond its bound, and hides no other`() {
    let lines = Lines()
    var log = DeletionLog(logger: Logger(label: "test") { _ in Handler(lines: lines) })
    let expiry = Deletion(.records(.log, Offset(3)..<Offset(9)), by: .age(.seconds(90_100), limit: .seconds(86_400)))
    let start = NIODeadline.uptimeNanoseconds(1)
    log.record(Array(repeating: expiry, count: DeletionLog.linesOfRule + 7), in: TopicTable(), at: start)
    log.record(Command.group("g", .delete).deletions(by: [], in: TopicTable()), in: TopicTable(), at: start)
    log.endWindow(at: start + .seconds(10))
    let rest = lines.all.withLock { Array($0.dropFirst(DeletionLog.linesOfRule - 1)) }
    #expect(
      rest == [
        "age | offsets 3 to 8 of log | at least 1d1h old, and the retention is 1d",
        "request | group g with its offsets | a user asked for it", "7 | age",
      ])
  }
}
