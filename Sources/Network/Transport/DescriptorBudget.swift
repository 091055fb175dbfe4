/// Divides the file descriptors of a node between its own work and its clients. A value.
///
/// The process must never reach its limit. The log then cannot begin a segment and refuses everybody's records. And libdispatch, which
/// runs Swift's tasks, reads `/proc/TID/stat` each second while it is busy, and traps if it cannot open that file.
package struct DescriptorBudget: Equatable, Sendable {
  /// The log keeps 64 sealed segments open, each with its store and its index. Merged files are open only during a read.
  package static let sealedSegmentFiles = 128
  /// For the last segment, the lock, the vote, the end mark, the reserved inodes, and the files that a merge, a repair or a reload has open.
  private static let workingFiles = 30
  /// A thread that reads may hold a segment that the log has let go of, or load from four merged files at once.
  private static let filesPerReader = 4
  /// For the standard streams, six listeners, and libdispatch's timers and signals.
  private static let processDescriptors = 24
  /// An event loop has an epoll, an eventfd and a timerfd.
  private static let descriptorsPerLoop = 3
  /// For calls that create topics or fetch files, gossip's exchanges, name lookups, traces, and the keys of tokens.
  private static let otherCalls = 24
  /// The archive holds 32 merged files open, and has up to 64 connections to its store.
  private static let archiveDescriptors = 96
  /// So many listeners accept for the table: Kafka has two ports.
  private static let listeners = 5
  /// With fewer a node is of no use, so it risks a reserve that it rarely needs in full.
  private static let minimumConnections = 64

  /// `RLIMIT_NOFILE`.
  package let limit: Int
  /// Connections that other members have made to this node. It makes half as many itself.
  package let peerConnections: Int
  /// Kafka's requests that are on their way to the leader. Each large one has a connection of its own, as has each
  /// tunnel that is being dialed.
  package let forwardedCalls: Int
  /// Gossip's TCP connections that others have made.
  package let gossipStreams: Int
  /// A port pauses while this many of its sockets are outside the table: just accepted, or displaced and not yet closed.
  package let unsettledPerPort: Int
  /// A listener accepts this many in one tick of its event loop, before it can pause. With NIO's four, a busy loop falls behind a
  /// flood of connections, and everybody waits in a full backlog.
  package let acceptedAtOnce: Int
  /// Everything that is not for the connections of clients and probes.
  package let reserve: Int

  /// - Parameters:
  ///   - eventLoops: all that the process may start.
  ///   - readers: the threads that read the log.
  package init(limit: Int, eventLoops: Int, readers: Int, hasArchive: Bool) {
    func part(_ divisor: Int, _ range: ClosedRange<Int>) -> Int {
      min(max(limit / divisor, range.lowerBound), range.upperBound)
    }
    self.limit = limit
    peerConnections = part(16, 32...128)
    forwardedCalls = part(32, 16...64)
    gossipStreams = part(32, 16...128)
    unsettledPerPort = part(256, 2...256)
    acceptedAtOnce = part(64, 4...64)
    let process = Self.processDescriptors + Self.descriptorsPerLoop * eventLoops
    let files = Self.sealedSegmentFiles + Self.workingFiles + Self.filesPerReader * readers
    let members = peerConnections + peerConnections / 2 + gossipStreams + forwardedCalls
    let unsettled = ConnectionTable.Port.listening.count * unsettledPerPort + Self.listeners * acceptedAtOnce
    reserve = process + files + members + unsettled + Self.otherCalls + (hasArchive ? Self.archiveDescriptors : 0)
  }

  /// The connections of clients and probes, on all ports together.
  package var connections: Int { max(limit - reserve, Self.minimumConnections) }

  /// False if the limit is so low that the node can run out of descriptors.
  package var isCovered: Bool { reserve + connections <= limit }
}
