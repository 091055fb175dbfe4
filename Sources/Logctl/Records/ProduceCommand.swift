import ArgumentParser
import Basics
import Glibc
import ProgLogClient
import Schemas

/// Appends records.
struct ProduceCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "produce",
    abstract: "Appends records and prints their offsets.",
    discussion: """
      Each value is a record. Without a value, or with -, each line of standard input is one, without its newline. An \
      offset is printed once its record is durable, and stays valid if a later record fails.

      Records that arrive together, or while others are in flight, are sent as one batch, up to --max-batch-bytes. \
      Nothing waits for a batch to fill: a single line is sent immediately. Records are numbered: if an answer is \
      lost, the record is sent again, to the next leader if necessary, and is appended only once.

      Examples:
        logctl produce "Let's Go #1" "Let's Go #2"
        seq 1000 | logctl produce --quiet
        logctl produce --file access.log --format json
        logctl produce --file picture.png --whole
        tail -F access.log | logctl produce --addr log-0.example.com:8400 -

      With --topic, appends to a topic, and prints each record's partition and offset. --input json reads objects \
      such as {"key":"k","value":"v"}: one per line, spread over lines, or in an array. An object keeps its partition. \
      A tombstone without one goes to every partition that has its key, for which logctl reads the topic once.

        logctl produce --topic orders --key customer-7 "2 chairs"
        logctl produce --topic orders --partition 3 --header source=shop "1 table"
        echo 'customer-7:1 lamp' | logctl produce --topic orders --key-separator :
        logctl consume --topic orders --format json |
          logctl produce --topic copy --input json --quiet

      With --value-as registry, or --registry for an outside one, each value is JSON, and is encoded by the latest \
      schema of the subject TOPIC-value. With --input json, value_json is encoded, by value_schema_id if that is there. A \
      value that does not fit ends the command. No schema is registered. Keys are encoded only with --key-as or \
      another schema option for keys.

        logctl produce -t orders --value-as registry '{"id":7}'
        logctl produce -t orders --registry http://localhost:8081 '{"id":7}'
        logctl produce -t orders --value-schema order.avsc --file orders.jsonl
        logctl produce -t counts --key-as int64 --key 7 seven
      """)

  enum Format: String, CaseIterable, ExpressibleByArgument {
    case text
    case json

    /// - Parameter partition: `nil` for the log.
    func appendLine(offset: UInt64, partition: Int?, to output: inout [UInt8]) {
      switch self {
      case .text:
        if let partition {
          output.append(decimal: UInt64(partition))
          output.append(UInt8(ascii: "\t"))
        }
        output.append(decimal: offset)
      case .json:
        output += #"{"offset":"#.utf8
        output.append(decimal: offset)
        if let partition {
          output += #","partition":"#.utf8
          output.append(decimal: UInt64(partition))
        }
        output.append(UInt8(ascii: "}"))
      }
      output.append(UInt8(ascii: "\n"))
    }
  }

  @Argument(help: ArgumentHelp("The records' values; - for lines of standard input.", valueName: "value"))
  var values: [String] = []

  @Option(help: ArgumentHelp("Read the lines of a file.", valueName: "path"))
  var file: String?

  @Flag(help: "Send the whole file, or all of standard input, as one record.")
  var whole = false

  @Flag(name: .shortAndLong, help: "Print no offsets.")
  var quiet = false

  @Option(help: "text: one offset per line; json: one object per line.")
  var format = Format.text

  @Option(
    help: ArgumentHelp(
      "The largest record to read. Servers have their own limit, and refuse larger records.",
      valueName: "bytes"))
  var maxRecordBytes = 64 << 20  // The highest limit that servers can have.

  @Option(
    help: ArgumentHelp("Maximum size of the values in a batch; 1 sends each record separately.", valueName: "bytes"))
  var maxBatchBytes = ProducerConfiguration().batchBytes

  @OptionGroup(title: "Topic Options") var topic: TopicProduceOptions
  @OptionGroup var schemas: SchemaOptions
  @OptionGroup(title: "Schema Options") var subjects: SubjectOptions
  @OptionGroup var connection: ConnectionOptions

  private var readsInput: Bool { self.values.isEmpty || self.values == ["-"] }

  func validate() throws {
    try self.schemas.validate(topic: self.topic.topic, format: nil)
    try self.subjects.validate(topic: self.topic.topic, self.schemas)
    if self.file != nil, !self.values.isEmpty {
      throw ValidationError("give values or --file, not both")
    }
    if self.whole, !self.readsInput {
      throw ValidationError("--whole is for --file or standard input; a value is already one record")
    }
    guard self.maxRecordBytes > 0 else {
      throw ValidationError("--max-record-bytes must be more than 0, not \(self.maxRecordBytes)")
    }
    guard self.maxBatchBytes > 0 else {
      throw ValidationError("--max-batch-bytes must be more than 0, not \(self.maxBatchBytes)")
    }
    if self.whole, self.topic.input == .json { throw ValidationError("--whole is for --input text") }
    if self.whole, self.topic.keySeparator != nil {
      throw ValidationError("--key-separator is for lines; with --whole, give --key")
    }
  }

  func run() async throws {
    try await self.connection.withClient { client in
      let encoder = try await self.makeEncoder(client)
      let input = try self.makeInput(isText: encoder?.encodesValues == true)
      // Who typed a wrong address is to know before all input is read.
      _ = try await client.servers()
      await self.warnIfValueNamesTopic(client)
      if encoder?.encodesValues == false { await self.warnIfTopicHasSchema(client) }
      var sender = encoder.map { TopicSender(self.topic, $0, client, self.producerConfiguration) }
      try await input.preview { try await sender?.checkCopy(input) }
      let progress = ProduceProgress(
        isShown: Terminal.isTerminal(STDERR_FILENO) && (self.quiet || !Terminal.isTerminal(STDOUT_FILENO)))
      defer { progress.finish() }
      let sent = BoundedChannel<SentRecord>(limit: Self.unprintedBytes)
      // Unstructured: a read that waits for a person's typing cannot be cancelled, and must not hold a failure up.
      let reader = Task { [sender] in await Self.read(input, self.sending(client, sender, into: sent), sent, progress) }
      defer { reader.cancel() }
      try await self.printOffsets(sent, progress)
    }
  }

  /// Other tools take the topic as their first argument. Here that is a valid command, which scripts may rely on.
  private func warnIfValueNamesTopic(_ client: ProgLogClient) async {
    guard self.topic.topic == nil, !self.readsInput, let first = self.values.first, first != logTopic,
      first.wholeMatch(of: /[A-Za-z0-9._-]{1,249}/) != nil, (try? await client.topics([first]))?.isEmpty == false
    else { return }
    Terminal.complain(
      "warning: '\(first)' is the name of a topic, but here it is a value that goes to the topic '\(logTopic)'; to write to "
        + "'\(first)', use --topic \(first)")
  }

  /// Registering a schema must not change what a script writes, but a person is likely to have meant it.
  private func warnIfTopicHasSchema(_ client: ProgLogClient) async {
    guard let topic = self.topic.topic, self.topic.input != .json, self.schemas[.value].encoding == nil,
      Terminal.isTerminal(STDERR_FILENO),
      (try? await ClusterRegistry(client).reader.version(nil, of: RecordPart.value.subject(of: topic))) != nil
    else { return }
    Terminal.complain(
      "warning: topic \(topic) has a schema, but values are sent as they are; --value-as registry encodes them")
  }

  /// The buffer size for acknowledgements that wait to be printed. They are small, and the limit lets a slow reader of
  /// the output hold back the input.
  private static let unprintedBytes = 1 << 20

  private var producerConfiguration: ProducerConfiguration {
    var configuration = ProducerConfiguration()
    configuration.batchBytes = self.maxBatchBytes
    configuration.deliveryTimeout = .seconds(self.connection.timeout)
    return configuration
  }

  /// Sends records that were read together.
  private typealias Send = (ArraySlice<InputRecord>) async throws -> Void

  /// nil for the log.
  private func makeEncoder(_ client: ProgLogClient) async throws -> RecordEncoder? {
    guard let topic = self.topic.topic else { return nil }
    var encoder = try await RecordEncoder(
      topic: topic, self.topic, self.schemas, self.subjects, self.connection, client)
    // An empty argument or file is more likely a script's mistake, and must not pass for a success.
    let isBlankTombstone = self.topic.tombstone && self.topic.key != nil
    encoder.skipsBlankLines = encoder.encodesValues && self.readsInput && !self.whole && !isBlankTombstone
    return encoder
  }

  /// - Parameter sender: nil for the log.
  private func sending(_ client: ProgLogClient, _ sender: TopicSender?, into sent: BoundedChannel<SentRecord>) -> Send {
    if var sender { return { try await sender.send($0, into: sent) } }
    let producer = client.makeProducer(self.producerConfiguration)
    return { inputs in
      var values = inputs.map(\.bytes)[...]
      while !values.isEmpty {
        let promises = try await producer.send(prefixOf: values)
        values.removeFirst(promises.count)
        try await sent.send(promises.map { SentRecord(acknowledgement: $0) })
      }
    }
  }

  private static func read(
    _ input: RecordInput, _ send: Send, _ sent: BoundedChannel<SentRecord>, _ progress: ProduceProgress
  ) async {
    do {
      var input = input.makeAsyncIterator()
      while let records = try await input.nextRecords() {
        progress.sending(bytes: records.reduce(0) { $0 + $1.bytes.count })
        try await send(records)
      }
      sent.finish(.success(()))
    } catch {
      sent.finish(.failure(error))
    }
  }

  private func printOffsets(_ sent: BoundedChannel<SentRecord>, _ progress: ProduceProgress) async throws {
    let format = self.format
    var hasReader = !self.quiet
    while let records = try await sent.receive() {
      var lines: [UInt8] = []
      func flush() throws {
        defer { lines.removeAll(keepingCapacity: true) }
        guard hasReader, !lines.isEmpty else { return }
        do {
          try Terminal.write(lines, to: STDOUT_FILENO)
        } catch is OutputClosed {
          // The records matter more than who reads their offsets.
          hasReader = false
        }
      }
      for record in records {
        let offset: UInt64
        if let known = record.acknowledgement.knownOffset {
          offset = known
        } else {
          // Nothing is held back during a wait: an offset that is not printed when this process is killed is a record with an unknown outcome.
          try flush()
          offset = try await record.acknowledgement.offset
        }
        progress.acknowledged(records: 1)
        if hasReader { format.appendLine(offset: offset, partition: record.partition, to: &lines) }
      }
      try flush()
    }
  }

  /// - Parameter isText: the values are not stored as they are, so their encoding can be converted.
  private func makeInput(isText: Bool) throws -> RecordInput {
    let isJSON = self.topic.input == .json
    guard self.readsInput else {
      return isJSON ? .jsonValues(self.values, limit: self.maxRecordBytes) : .values(self.values)
    }
    let file = try InputFile(path: self.file)
    if isJSON { return .json(file, limit: self.maxRecordBytes) }
    if self.topic.keySeparator != nil || (isText && !self.whole) {
      return .keyedLines(of: file, limit: self.maxRecordBytes)
    }
    return self.whole ? .whole(file, limit: self.maxRecordBytes) : .lines(of: file, limit: self.maxRecordBytes)
  }
}
