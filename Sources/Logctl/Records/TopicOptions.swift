import ArgumentParser
import ProgLogClient

/// A topic, or a partition of it, to read from.
struct TopicOptions: ParsableArguments {
  @Option(help: ArgumentHelp("A topic. Default: the log that every cluster has.", valueName: "name"))
  var topic: String?

  @Option(help: ArgumentHelp("One partition of the topic, from 0. Default: all of them.", valueName: "number"))
  var partition: UInt32?

  func validate() throws {
    if self.partition != nil, self.topic == nil { throw ValidationError("--partition needs --topic") }
  }
}

/// How records of a topic are printed.
struct TopicPrintOptions: ParsableArguments {
  /// What can stand in front of a value.
  enum Column: String, CaseIterable, ExpressibleByArgument {
    case partition
    case offset
    case timestamp
    case headers
    case key
  }

  @Option(
    name: .customLong("print"),
    help: ArgumentHelp(
      """
      With --format text, what to print before each value, separated by tabs: any of partition, offset, timestamp, \
      headers and key, separated by commas.
      """, valueName: "columns"),
    transform: Self.columns(argument:))
  var columns: [Column] = []

  private static func columns(argument: String) throws(ValidationError) -> [Column] {
    var columns: [Column] = []
    for name in argument.split(separator: ",", omittingEmptySubsequences: false) {
      guard let column = Column(rawValue: String(name)) else {
        let all = Column.allCases.map(\.rawValue).joined(separator: ", ")
        throw ValidationError("'\(name)' cannot be printed: choose from \(all)")
      }
      columns.append(column)
    }
    return columns
  }

  /// - Throws: `ValidationError` where the columns have no place.
  func validate(with topic: TopicOptions, _ format: RecordFormat) throws {
    guard !self.columns.isEmpty else { return }
    if topic.topic == nil { throw ValidationError("--print needs --topic: other records have only a value") }
    if format != .text { throw ValidationError("--print is for --format text; json has everything") }
  }
}

/// What is produced to a topic.
struct TopicProduceOptions: ParsableArguments {
  enum Input: String, CaseIterable, ExpressibleByArgument {
    case text
    case json
  }

  @Option(help: ArgumentHelp("Append to this topic. Default: the log that every cluster has.", valueName: "name"))
  var topic: String?

  @Option(
    help: ArgumentHelp(
      "The partition, from 0. Default: by the key; without one, each batch goes to the next partition.",
      valueName: "number"))
  var partition: UInt32?

  @Option(help: ArgumentHelp("The key of all records. Records with the same key stay in order.", valueName: "key"))
  var key: String?

  @Option(
    name: .customLong("header"),
    help: ArgumentHelp("A header for all records; can be given several times.", valueName: "name=value"),
    transform: Self.header(argument:))
  var headers: [TopicRecord.Header] = []

  @Option(
    help: """
      text: each line is a value; json: records as 'logctl consume --topic NAME --format json' prints them, or an array of them.
      """)
  var input = Input.text

  private static func header(argument: String) throws(ValidationError) -> TopicRecord.Header {
    guard let equals = argument.firstIndex(of: "="), equals > argument.startIndex else {
      throw ValidationError("'\(argument)' is not a header: write NAME=VALUE")
    }
    return TopicRecord.Header(
      name: String(argument[..<equals]), value: Array(argument[argument.index(after: equals)...].utf8))
  }

  func validate() throws {
    if self.topic == nil {
      let given = [
        ("--partition", self.partition != nil), ("--key", self.key != nil), ("--header", !self.headers.isEmpty),
        ("--input", self.input != .text),
      ]
      if let (option, _) = given.first(where: \.1) { throw ValidationError("\(option) needs --topic") }
    }
    if self.input == .json, self.key != nil || !self.headers.isEmpty {
      throw ValidationError("with --input json, keys and headers are in the input: leave out --key and --header")
    }
  }

  /// - Parameters:
  ///   - bytes: of a value, or of a line.
  ///   - number: of the line, from 1.
  /// - Throws: ``InvalidRecordLine``.
  func record(_ bytes: [UInt8], number: Int) throws(InvalidRecordLine) -> TopicRecord {
    switch self.input {
    case .text: return TopicRecord(key: self.key.map { Array($0.utf8) }, value: bytes, headers: self.headers)
    case .json: return try JSONTopicRecord.record(line: bytes, number: number)
    }
  }
}
