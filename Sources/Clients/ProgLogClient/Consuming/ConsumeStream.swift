import GRPCCore
import ProgLogAPI
import Synchronization

/// Where a consumer stands, and the messages by which it reads on: what ``ConsumeStream`` needs to know of the log, and
/// of topics. A value.
protocol ReadPosition: Sendable {
  associatedtype Element: Sendable
  associatedtype Message: Sendable

  /// The offset of the next record.
  var next: UInt64 { get }
  var isAtEnd: Bool { get }

  /// Takes in a message, whose records are to be the next ones.
  ///
  /// - Returns: its records up to the end, and the bytes that they take.
  /// - Throws: ``ProgLogError/protocolViolation(_:)``.
  mutating func take(_ message: Message) throws(ProgLogError) -> (records: [Element], bytes: Int)

  /// Reads from here on, until `body` ends.
  ///
  /// - Parameter maximumBytes: of one message.
  func stream(
    from node: Node, maximumBytes: Int, options: CallOptions,
    _ body: @escaping @Sendable (RPCAsyncSequence<Message, any Error>) async throws -> Void
  ) async throws
}

/// ConsumeStream calls, one after the other.
final class ConsumeStream<Position: ReadPosition>: Sendable {
  private let configuration: ClientConfiguration
  private let follows: Bool
  /// How many streams read into the same channel.
  private let share: Int
  private let records: BoundedChannel<Position.Element>
  /// Behind the records that have been handed over.
  private let place: Mutex<Position>

  /// The maximum size of one message. A stream that breaks loses the one that it was receiving.
  private static var maximumMessageBytes: Int { 256 << 10 }
  /// Less makes a server send records one by one.
  private static var minimumMessageBytes: Int { 4 << 10 }

  init(
    _ configuration: ClientConfiguration, from position: Position, follows: Bool,
    records: BoundedChannel<Position.Element>, share: Int = 1
  ) {
    self.configuration = configuration
    self.share = share
    self.follows = follows
    self.records = records
    self.place = Mutex(position)
  }

  /// The offset of the next record.
  var next: UInt64 { self.place.withLock { $0.next } }

  /// - Parameters:
  ///   - answerTimeout: how long to wait for a record that is there.
  ///   - questions: of all streams that share them.
  ///   - hasAlternative: whether the leader could take the stream over.
  func run(
    on node: Node, options: CallOptions, answerTimeout: Duration, questions: TailQuestions,
    reading source: RecordSource = .log, hasAlternative: @escaping @Sendable () -> Bool = { false }
  ) async throws {
    let watch = ProgressWatch(timeout: answerTimeout, on: node.link)
    let end = TailWatch(node: node, timeout: self.configuration.attemptTimeout, questions: questions)
    try await watch.guarding {
      try await self.read(from: node, options: options, watch: watch, end: end)
    } beside: {
      if self.follows { try await end.run(reading: source, hasAlternative: hasAlternative) }
    }
  }

  private func read(
    from node: Node, options: CallOptions, watch: ProgressWatch, end: TailWatch
  ) async throws {
    let position = self.place.withLock { $0 }
    self.expectRecord(watch)
    try await position.stream(from: node, maximumBytes: self.messageBytes, options: options) { messages in
      for try await message in messages {
        watch.relax()
        end.heard()
        var position = self.place.withLock { $0 }
        let (records, bytes) = try position.take(message)
        try await self.records.send(contentsOf: records, bytes: bytes)
        // Only now: a stream that ends while its reader makes it wait has not handed them over.
        self.place.withLock { [position] in $0 = position }
        if position.isAtEnd { return }
        self.expectRecord(watch)
      }
      throw RPCError(code: .unavailable, message: "the server ended the stream")
    }
  }

  private var messageBytes: Int {
    let part = self.configuration.readAheadBytes / self.share
    return min(
      max(part, min(Self.minimumMessageBytes, self.configuration.readAheadBytes)), Self.maximumMessageBytes)
  }

  private func expectRecord(_ watch: ProgressWatch) {
    if self.follows { watch.relax() } else { watch.expectAnswer() }
  }
}
