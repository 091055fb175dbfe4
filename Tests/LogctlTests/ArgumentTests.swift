import ArgumentParser
import FoundationEssentials
import Glibc
import ProgLogClient
import Testing

@testable import Logctl

@Suite("logctl's arguments")
struct ArgumentTests {
  @Test(
    "a command line that makes no sense is refused with what is wrong",
    arguments: [
      (["produce", "a", "--file", "x"], "give values or --file, not both"),
      (["produce", "a", "--whole"], "--whole is for --file or standard input"),
      (["produce", "--max-record-bytes", "0"], "--max-record-bytes must be more than 0, not 0"),
      (["produce", "--format", "xml"], "'xml' is invalid for '--format"),
      (["produce", "--key-separator", ":"], "--key-separator needs --topic"),
      (["produce", "--topic", "a", "--key-separator", ""], "a separator needs at least one character"),
      (["produce", "--topic", "a", "--key-separator", ":", "--key", "k"], "give --key or --key-separator"),
      (["produce", "--topic", "a", "--key-separator", ":", "--input", "json"], "is for --input text"),
      (["produce", "--topic", "a", "--key-separator", ":", "--whole"], "--key-separator is for lines"),
      (["consume", "--topic", "a", "--key-separator", ":", "--format", "raw"], "--key-separator is for --format text"),
      (["consume", "--from", "-1"], "--from"),
      (
        ["consume", "--from", "first"],
        "'first' is neither an offset (0 or more, without a sign) nor earliest nor latest"
      ),
      (["consume", "--from-time", "yesterday"], "'yesterday' is not a valid time: write 2026-11-21T15:04:05Z"),
      (["consume", "--from-time", "-1w"], "'-1w' is not a valid time"),
      (["consume", "--addr", "http://a:8401"], "give only the host and port, as in a:8401"),
      (["consume", "--from-time", "-1h", "--from", "3"], "give --from or --from-time, not both"),
      (["offsets", "--time", "-5x"], "'-5x' is not a valid time"),
      (["produce", "--max-batch-bytes", "0"], "--max-batch-bytes must be more than 0, not 0"),
      (["consume", "--limit", "x"], "'x' is invalid for '--limit"),
      (["consume", "--format", "hex"], "'text', 'json', 'raw'"),
      (["consume", "--timeout", "0"], "--timeout must be more than 0"),
      (["consume", "--timeout", "inf"], "--timeout must be more than 0"),
      (["servers", "--addr", "localhost"], "--addr: 'localhost' is not an address HOST:PORT: add the port"),
      (["servers", "--addr", "a:1,"], "--addr: '' is not an address HOST:PORT"),
      (["servers", "--tls-cert-file", "x"], "--tls-cert-file and --tls-key-file go together"),
      (["bench", "produce", "--records", "0"], "--records must be more than 0"),
      (["bench", "produce", "--producers", "0"], "--producers must be more than 0, not 0"),
      (["bench", "produce", "--rate", "1e-300"], "--rate must be at least 0.00001"),
      (["bench", "produce", "--value-bytes", "9223372036854775807"], "--value-bytes must be at most 67108864"),
      (["bench", "produce", "--max-batch-bytes", "9223372036854775807"], "--max-batch-bytes must be at most 67108864"),
      (["bench", "consume", "--duration", "inf"], "--duration must be more than 0"),
      (["tail", "--last", "-1"], "--last"),
      (["completion", "csh"], "'csh' is invalid"),
      (["context", "use"], "Missing expected argument '<name>'"),
      (["cluster", "add"], "Missing expected argument '<[name=]host:port>'"),
      (["cluster", "add", "log-1"], "'log-1' is not an address HOST:PORT: add the port"),
      (["cluster", "add", "log-1=", "--voter"], "'' is not an address HOST:PORT"),
      (["cluster", "add", "a:1", "--wait", "-1"], "--wait"),
      (["cluster", "add", "a:1", "--wait", "5"], "--wait needs --voter"),
      (["cluster", "promote", "log-1", "--wait", "inf"], "--wait must be from 0 to 2592000 seconds"),
      (["cluster", "promote"], "Missing expected argument '<name>'"),
      (["cluster", "remove", "log-1", "--force"], "Unknown option '--force'"),
      (["cluster", "status", "--format", "xml"], "'table' and 'json'"),
      (["cluster", "transfer", "a", "b"], "Unexpected argument 'b'"),
      (["delete"], "delete"),
      (["consume", "--partition", "1"], "--partition needs --topic"),
      (["consume", "--topic", "a", "--partition", "-1"], "--partition"),
      (["consume", "--print", "key"], "--print needs --topic"),
      (["consume", "--topic", "a", "--print", "key,size"], "'size' cannot be printed: choose from partition, offset,"),
      (["tail", "--topic", "a", "--print", "key", "--format", "json"], "--print is for --format text"),
      (["produce", "--key", "k", "a"], "--key needs --topic"),
      (["produce", "--input", "json"], "--input needs --topic"),
      (["produce", "--topic", "a", "--header", "x"], "'x' is not a header: write NAME=VALUE"),
      (["produce", "--topic", "a", "--header", "=x"], "'=x' is not a header: write NAME=VALUE"),
      (["produce", "--topic", "a", "--input", "json", "--key", "k"], "keys and headers are in the input"),
      (["produce", "--topic", "a", "--input", "json", "--whole"], "--whole is for --input text"),
      (["consume", "-o", "9:3"], "the end, 3, is before the start, 9"),
      (["consume", "-o", "3", "--from", "4"], "give one start"),
      (["consume", "--until", "3", "--until-time", "1h"], "give one end"),
      (["consume", "--until-time", "1h", "-f"], "--follow cannot wait for a time"),
      (["consume", "-t", "a", "-g", "b", "--until", "3"], "a group reads from its offsets to the end"),
      (["consume", "--key-as", "int32"], "schemas need --topic"),
      (["tail", "-t", "a", "--value-schema", "f", "--format", "raw"], "prints the stored bytes"),
      (["produce", "-t", "a", "--value-subject", "s", "--value-schema-id", "1"], "or by ID or file, not both"),
      (["context", "create", "a", "--addr", "a:1", "-r", "http://u:p@r"], "has a login in it"),
      (["topics", "trim", "a"], "either --before or --before-time"),
      (["topics", "alter", "a", "-c", "retention=default"], "there is no setting 'retention'"),
      (["topics", "alter", "a", "-c", "max.message.bytes=1MB"], "max.message.bytes is \"1MB\": write"),
      (["topics", "alter", "a", "-c", "retention.ms=1", "--retention-age", "1d"], "different values"),
      (["topics", "create"], "Missing expected argument '<name>'"),
      (["topics", "create", "a", "--partitions", "0"], "--partitions must be more than 0"),
      (["topics", "create", "a", "--retention-age", "7"], "'7' is not a time: write a number and d, h, m or s"),
      (
        ["topics", "create", "a", "--retention-bytes", "1GB"], "'1GB' is not a size: write bytes, or a number with KiB"
      ),
      (["topics", "create", "a", "--retention-bytes", "99999999999TiB"], "'99999999999TiB' is out of range"),
      (["topics", "alter", "a"], "say what to change: --partitions, --cleanup, --retention-age or --retention-bytes"),
    ])
  func refuses(arguments: [String], message: String) async {
    do {
      _ = try await LogctlCommand.asyncParseAsRoot(arguments)
      Issue.record("\(arguments) was taken")
    } catch {
      let text = LogctlCommand.fullMessage(for: error)
      #expect(text.contains(message), "\(text)")
      #expect(LogctlCommand.exitCode(for: error) == .validationFailure)
    }
  }

  @Test(
    "a consumer begins where --from says",
    arguments: [
      ([], .earliest), (["--from", "earliest"], .earliest), (["--from", "latest"], .latest),
      (["--from", "18446744073709551615"], .offset(.max)),
    ] as [([String], ConsumePosition)])
  func from(arguments: [String], expected: ConsumePosition) async throws {
    let command = try #require(try await LogctlCommand.asyncParseAsRoot(["consume"] + arguments) as? ConsumeCommand)
    #expect(command.from == expected)
  }

  @Test(
    "a time is RFC 3339, or ago",
    arguments: [
      ("2026-11-21T15:04:05Z", 1_795_273_445), ("2026-11-21T16:04:05+01:00", 1_795_273_445),
      ("2026-11-21T15:04:05.5Z", 1_795_273_445.5), ("2026-11-21t15:04:05z", 1_795_273_445),
      ("2026-11-21 15:04:05-0130", 1_795_278_845), ("1h", 996_400), ("90m", 994_600), ("-90s", 999_910),
      ("-90m", 994_600), ("-1h", 996_400),
      ("-2d", 827_200), ("-0s", 1_000_000),
    ])
  func times(text: String, seconds: Double) throws {
    let time = try PointInTime(argument: text, now: Date(timeIntervalSince1970: 1_000_000))
    #expect(time.date == Date(timeIntervalSince1970: seconds))
  }

  @Test(
    "what is no time, or has more behind it, is refused",
    arguments: [
      "2026-11-21T15:04:05Z and on", "2026-11-21T15:04:05", "2026-11-21T15:04Z", "2026-02-30T00:00:00Z",
      "2026-11-21T24:00:00Z", "2026-11-21T15:04:05+24:00", "2026-13-01", "2026-11-31", "2026-11-21 ", "1 h", "--1h",
      "+1h",
      "h", "",
    ])
  func noTimes(text: String) {
    #expect(throws: ValidationError.self) { try PointInTime(argument: text) }
  }

  @Test("a day begins at its midnight where one is")
  func days() throws {
    let day = try PointInTime(argument: "2026-11-21").date
    var seconds = time_t(day.timeIntervalSince1970)
    var parts = tm()
    localtime_r(&seconds, &parts)
    #expect(
      [parts.tm_year, parts.tm_mon, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec] == [126, 10, 21, 0, 0, 0])
  }

  @Test("a consumer begins at a time, and stops after so many records", arguments: ["--limit", "--max-records", "-n"])
  func fromTime(limit: String) async throws {
    let arguments = ["consume", "--from-time", "-1h", limit, "7"]
    let command = try #require(try await LogctlCommand.asyncParseAsRoot(arguments) as? ConsumeCommand)
    guard case .time(let date) = command.position else {
      Issue.record("\(command.position)")
      return
    }
    #expect(abs(date.timeIntervalSinceNow + 3_600) < 600)
    #expect(try command.range().limit == 7)
  }

  @Test(
    "a node to be added is an address, with the name that it is to have before it",
    arguments: [
      ("log-1.example.com:8400", nil, "log-1.example.com:8400"), ("log-1=[::1]:8400", "log-1", "[::1]:8400"),
      ("a=b=c:1", "a", "b=c:1"),
    ] as [(String, String?, String)])
  func newcomer(argument: String, name: String?, address: String) async throws {
    let command = try #require(
      try await LogctlCommand.asyncParseAsRoot(["cluster", "add", argument, "--voter", "--wait", "5"])
        as? ClusterAddCommand)
    #expect(command.node.name == name)
    #expect(command.node.address.description == address)
    #expect(command.voter && command.waiting.wait == 5)
  }

  @Test("what is produced to a topic has its key and headers")
  func topicRecords() async throws {
    let arguments = [
      "produce", "--topic", "a", "--partition", "3", "--key", "k", "--header", "n=v=w", "--header", "m=",
    ]
    let command = try #require(try await LogctlCommand.asyncParseAsRoot(arguments) as? ProduceCommand)
    #expect(command.topic.topic == "a" && command.topic.partition == 3)
    #expect(
      try RecordParser(command.topic).record(InputRecord(bytes: [1])).record
        == TopicRecord(
          key: Array("k".utf8), value: [1],
          headers: [.init(name: "n", value: Array("v=w".utf8)), .init(name: "m", value: [])]))
  }

  @Test(
    "what a topic keeps is what is said, and else what it kept before",
    arguments: [
      (["--retention-age", "90m"], .seconds(5_400), 7), (["--retention-age", "cluster"], nil, 7),
      (["--retention-bytes", "10GiB"], .seconds(1), 10 << 30), (["--retention-bytes", "cluster"], .seconds(1), nil),
      (["--retention-bytes", "12"], .seconds(1), 12),
    ] as [([String], Duration?, UInt64?)])
  func retention(arguments: [String], age: Duration?, bytes: UInt64?) async throws {
    let command = try #require(
      try await LogctlCommand.asyncParseAsRoot(["topics", "alter", "a"] + arguments) as? TopicsAlterCommand)
    #expect(
      command.settings.retention.over(TopicRetention(age: .seconds(1), bytes: 7))
        == TopicRetention(age: age, bytes: bytes))
  }

  @Test("values may look like anything after --")
  func terminator() async throws {
    let command = try #require(
      try await LogctlCommand.asyncParseAsRoot(["produce", "--", "--file", "-"]) as? ProduceCommand)
    #expect(command.values == ["--file", "-"])
  }
}
