import KafkaProtocol
import NIOCore

/// How long a node without a leader goes on answering the Metadata requests of one connection. A value.
///
/// Some clients ask the same broker for as long as it answers, so the connection must close in the end. But a transactional producer of
/// aiokafka fails for good if a connection closes while it waits for FindCoordinator, and it sends that behind its Metadata requests. So a
/// connection stays for as long as it is used to look for the coordinator of a transaction.
struct LeaderlessStay {
  /// As long as an election may take to begin.
  private static let electionTimeouts: Int64 = 2
  /// The time between a refused Metadata request and the close, in which a FindCoordinator behind it still keeps the connection.
  /// aiokafka sends that after its retry backoff of 100 ms.
  static let closingDelay = TimeAmount.milliseconds(300)
  /// A lookup of one transaction's coordinator is smaller. A larger request is not decoded ahead of its turn.
  private static let maximumLookupBytes = 4 << 10

  /// - Parameter frame: a request with its length.
  static func seeksTransactionCoordinator(_ frame: ByteBuffer) -> Bool {
    var body = frame
    body.moveReaderIndex(forwardBy: MemoryLayout<Int32>.size)
    guard body.readableBytes <= maximumLookupBytes, let header = try? RequestHeader(decoding: &body),
      header.api == KafkaAPI.findCoordinator.rawValue,
      let request = try? FindCoordinatorRequest(decoding: body, version: header.version)
    else { return false }
    return FindCoordinatorRequest.Kind(rawValue: request.kind) == .transaction
  }

  private var start = NIODeadline.distantPast

  mutating func soughtTransactionCoordinator(at now: NIODeadline) { start = now }

  /// Whether to answer a Metadata request.
  ///
  /// - Parameters:
  ///   - listsAllTopics: such an answer cannot say "try again", and a topic that it lacks would pass for deleted.
  ///   - lastContact: when this node was last seen not to have lost its leader.
  mutating func admitsMetadata(
    listsAllTopics: Bool, at now: NIODeadline, lastContact: NIODeadline, electionTimeout: TimeAmount
  ) -> Bool {
    if start <= lastContact {
      guard !listsAllTopics else { return false }
      start = now
    }
    return now - start < electionTimeout * Self.electionTimeouts
  }
}
