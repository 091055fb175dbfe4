import ArgumentParser
import ProgLogClient

/// A topic, or a partition of it, to read from.
struct TopicOptions: ParsableArguments {
  @Option(
    name: .shortAndLong, help: ArgumentHelp("A topic. Default: the log that every cluster has.", valueName: "name"),
    completion: .topics)
  var topic: String?

  @Option(
    name: [.customShort("p", allowingJoined: true), .long],
    help: ArgumentHelp("One partition of the topic, from 0. Default: all of them.", valueName: "number"))
  var partition: UInt32?

  func validate() throws {
    if self.partition != nil, self.topic == nil { throw ValidationError("--partition needs --topic") }
  }
}

/// How records of a topic are printed.
struct TopicPrintOptions: ParsableArguments {
  /// A column that can be printed in front of a value.
  enum Column: Equatable {
    case partition
    case offset
    case timestamp
    case headers
    case key
    /// Not followed by a tab.
    case keyBefore(KeySeparator)

    fileprivate static let named: KeyValuePairs<String, Self> = [
      "partition": .partition, "offset": .offset, "timestamp": .timestamp, "headers": .headers, "key": .key,
    ]
  }

  @Option(
    name: .customLong("print"),
    help: ArgumentHelp(
      """
      With --format text, what to print before each value, separated by tabs: any of partition, offset, timestamp, \
      headers and key, separated by commas.
      """, valueName: "columns"),
    transform: Self.columns(argument:))
  var printed: [Column] = []

  @Option(
    name: [.customShort("K", allowingJoined: true), .long], parsing: .unconditional,
    help: ArgumentHelp(
      "With --format text, print the key and this text before each value, as 'logctl produce --key-separator' reads them.",
      valueName: "text"),
    transform: KeySeparator.init(argument:))
  var keySeparator: KeySeparator?

  var columns: [Column] {
    self.keySeparator.map { self.printed.filter { $0 != .key } + [.keyBefore($0)] } ?? self.printed
  }

  private static func columns(argument: String) throws(ValidationError) -> [Column] {
    var columns: [Column] = []
    for name in argument.split(separator: ",", omittingEmptySubsequences: false) {
      guard let column = Column.named.first(where: { $0.key == name })?.value else {
        let all = Column.named.map(\.key).joined(separator: ", ")
        throw ValidationError("'\(name)' cannot be printed: choose from \(all)")
      }
      columns.append(column)
    }
    return columns
  }

  /// - Throws: `ValidationError` where the columns have no place.
  func validate(with topic: TopicOptions, _ format: RecordFormat) throws {
    guard !self.columns.isEmpty else { return }
    let option = self.printed.isEmpty ? "--key-separator" : "--print"
    if topic.topic == nil { throw ValidationError("\(option) needs --topic: other records have only a value") }
    if format != .text { throw ValidationError("\(option) is for --format text; json has everything") }
  }
}

/// The options for producing to a topic.
struct TopicProduceOptions: ParsableArguments {
  enum Input: String, CaseIterable, ExpressibleByArgument {
    case text
    case json
  }

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp("Append to this topic. Default: the log that every cluster has.", valueName: "name"),
    completion: .topics)
  var topic: String?

  @Option(
    name: [.customShort("p", allowingJoined: true), .long],
    help: ArgumentHelp(
      """
      The partition, from 0. Default: the one in a record's JSON, or else by the key; without a key, each batch goes to \
      the next partition.
      """,
      valueName: "number"))
  var partition: UInt32?

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp("The key of all records. Records with the same key stay in order.", valueName: "key"))
  var key: String?

  @Option(
    name: [.customShort("K", allowingJoined: true), .long], parsing: .unconditional,
    help: ArgumentHelp(
      #"Split each line at the first occurrence of this text, into key and value. '\t' is a tab."#, valueName: "text"),
    transform: KeySeparator.init(argument:))
  var keySeparator: KeySeparator?

  @Option(
    name: [.customShort("H"), .customLong("header")],
    help: ArgumentHelp("A header for all records; can be given several times.", valueName: "name=value"),
    transform: Self.header(argument:))
  var headers: [TopicRecord.Header] = []

  @Option(
    help: """
      text: each line is a value; json: records as 'logctl consume --topic NAME --format json' prints them, or an array of them.
      """)
  var input = Input.text

  @Flag(
    name: [.customShort("Z"), .long],
    help: "Write an empty value as a tombstone, which deletes its key in every partition that has it.")
  var tombstone = false

  static func header(argument: String) throws(ValidationError) -> TopicRecord.Header {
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
        ("--input", self.input != .text), ("--key-separator", self.keySeparator != nil),
      ]
      if let (option, _) = given.first(where: \.1) { throw ValidationError("\(option) needs --topic") }
    }
    if self.tombstone, self.key == nil, self.keySeparator == nil {
      throw ValidationError(#"--tombstone needs --key or --key-separator; in JSON, write "value":null"#)
    }
    if self.input == .json, self.key != nil || !self.headers.isEmpty {
      throw ValidationError("with --input json, keys and headers are in the input: leave out --key and --header")
    }
    guard self.keySeparator != nil else { return }
    if self.key != nil { throw ValidationError("give --key or --key-separator, not both") }
    if self.input == .json { throw ValidationError("--key-separator is for --input text; in JSON, records have a key") }
  }
}
