import CommitLog
import DequeModule
import NIOCore
import Raft

/// What a replica holds, on its event loop.
///
/// A class, for a box gives out a value by a copy of all that is in it, several times for each call. For the same reason its values are
/// changed in place: name the one property that is meant, and do not take a whole value out.
final class ReplicaState {
  /// A struct, because an array wraps each closure that it is given in another, which is an allocation.
  struct Completion {
    let body: (Result<ProducedRecord, ProduceError>) -> Void

    func callAsFunction(_ result: Result<ProducedRecord, ProduceError>) { body(result) }
  }

  typealias ChangeCompletion = (Result<Void, ChangeRefusal>) -> Void
  typealias EndCompletion = (Result<Void, EndUnconfirmed>) -> Void
  typealias ConfirmedRead = (index: LogIndex, since: NIODeadline, completion: EndCompletion)

  var core: RaftCore
  var steps = Steps()
  var cluster: Cluster
  var proposals = Proposals()
  var ledger: LogLedger
  var disk = FullDisk()
  var topics: TopicState
  var readable: ReadableLog
  var files = FileState()
  var readers = Readers()
  var peers = Peers()
  var affiliation: Affiliation
  var reports = Reports()
  var shutdown = Shutdown()

  init(core: RaftCore, log: Log, now: NIODeadline) {
    self.core = core
    cluster = Cluster(role: core.status.role, members: core.status.configuration?.configuration, leaderlessSince: now)
    let (derived, end) = (log.derivedState, log.flushedEnd)
    ledger = LogLedger(derived, end: end)
    readable = ReadableLog(start: log.start, found: end)
    topics = TopicState(readable: ReadableTopics(derived, end: end))
    affiliation = Affiliation(core, log.metadata)
  }

  /// Asks the core something where it is: as a property of a class it would be copied first, with all that is in it.
  func ask<Answer>(_ question: (inout RaftCore) -> Answer) -> Answer {
    question(&core)
  }

  // What is taken out leads to more being put in. Inlined into the loops that do so, Swift 6.3's optimizer lets the access that takes
  // out last as long as the loop's body, and the check of exclusive access ends the process.

  @inline(never) func nextEvent() -> Event? { steps.inbox.popFirst() }

  @inline(never) func nextDelivery() -> (() -> Void)? { steps.deliveries.popFirst() }

  var isLeader: Bool { cluster.role.role == .leader }

  /// The leader, for whoever has to go there.
  var leaderHint: LeaderHint? { cluster.role.leader.map(hint) }

  func hint(_ peer: Peer) -> LeaderHint { LeaderHint(id: peer.id.name, address: cluster.members?[peer]?.address) }
}

extension ReplicaState {
  /// What the core is still to be told, and callers after it.
  struct Steps {
    var inbox: Deque<Event> = []
    var isStepping = false
    /// What callers are to be told once the core's actions are carried out: they may come back with more.
    var deliveries: Deque<() -> Void> = []
    var isDelivering = false
    var timer: Scheduled<Void>?
    var timerAt: Instant?
    private var lastRequest: UInt64 = 0

    mutating func makeRequest() -> RequestID {
      lastRequest += 1
      return RequestID(lastRequest)
    }
  }

  /// The cluster as the core last told of it, and who waits for more.
  struct Cluster {
    var role: RoleSummary
    var members: Raft.Configuration?
    /// Since when no leader has been known.
    var leaderlessSince: NIODeadline?
    /// Whoever waits for this node to lead or follow.
    var leaderWaiters: [() -> Void] = []
    /// Changes that the core was asked for.
    var changes: [RequestID: ChangeCompletion] = [:]
  }

  /// What producers sent, until it is committed.
  struct Proposals {
    /// The batch that calls of this turn of the loop write into, the time of its records, and whom to tell.
    var open = RecordBatch.Builder()
    var openTime = Timestamp(microseconds: 0)
    var openCompletions: [Completion] = []
    /// Batches of this turn of the loop, closed and not proposed.
    var turn = Turn()
    var isScheduled = false
    /// What is being proposed: the core accepts or refuses it in the same step.
    var current: (request: RequestID, turn: Turn)?
    var pending = PendingProposals<Completion>()
    /// Retries of batches that earlier leaders proposed, until this one has committed an entry of its own.
    var retriesOfEarlierTerms: [(Result<Void, ProduceError>) -> Void] = []
    /// Requests that are being traced.
    var traces = ProposalTraces()
    /// Bytes of compressed batches that are being looked into.
    var admittingBytes = 0

    /// What an idle node holds ready for the next batch at most: that of some hundred small records.
    private static let maximumExpectedBytes = 16 << 10

    mutating func closeOpenBatch() {
      guard open.count > 0 else { return }
      // The next one is about as large.
      var builder = RecordBatch.Builder(capacity: min(open.byteCount, Self.maximumExpectedBytes))
      var completions: [Completion] = []
      completions.reserveCapacity(openCompletions.count)
      swap(&builder, &open)
      swap(&completions, &openCompletions)
      turn.append(builder.finish(), completions)
    }

    /// nil for what this node proposes by itself.
    mutating func takeCurrent(_ request: RequestID) -> Turn? {
      guard let (proposed, turn) = current, proposed == request else { return nil }
      current = nil
      return turn
    }
  }

  /// Closed batches and whom to tell of each.
  struct Turn {
    /// What is remembered of a batch once the core has it.
    struct Summary {
      var bytes: Int
      /// How many offsets of topic `log` it takes.
      var offsets: UInt32
      /// Of topics too.
      var records: Int
      var completions: [Completion]
    }

    private(set) var batches: [RecordBatch] = []
    private(set) var summaries: [Summary] = []
    private(set) var bytes = 0

    mutating func append(_ batch: RecordBatch, _ completions: [Completion], records: Int? = nil) {
      batches.append(batch)
      summaries.append(
        Summary(
          bytes: batch.byteCount, offsets: batch.count, records: records ?? Int(batch.count), completions: completions))
      bytes += batch.byteCount
    }

    /// Gives the batches away, so that the core can stamp them in place.
    mutating func takeBatches() -> [RecordBatch] {
      defer { batches = [] }
      return batches
    }
  }

  /// A disk that has no room.
  struct FullDisk {
    /// Why it takes nothing at the moment; nil: it has room.
    var refusal: LogError?
    /// What was noted on it as committed.
    var notedCommit = LogIndex(0)
  }

  /// Who waits for records, and whether they come.
  struct Readers {
    var waiters: [UInt64: (offset: Offset, action: () -> Void, giveUp: ((EndUnconfirmed) -> Void)?)] = [:]
    private var lastWaiter: UInt64 = 0
    /// Reads that the core has not answered.
    var asked: [RequestID: EndCompletion] = [:]
    /// When the first read was asked after the last one that a quorum confirmed; nil: none was.
    var unconfirmedSince: NIODeadline?
    /// Reads that wait until this node has what the leader had, in the order of the indexes.
    var confirmed: Deque<ConfirmedRead> = []
    var catchUp = CatchUp()
    /// Entries that the leader has committed and this node does not get.
    var missing: UInt64?

    mutating func makeWaiter() -> ReadWaiter {
      lastWaiter += 1
      return ReadWaiter(number: lastWaiter)
    }
  }

  /// The way to the other nodes, and what they are told of this one.
  struct Peers {
    var transport: (any PeerTransport)?
    var address = ""
    var settings = SharedSettings(values: [:])
    /// Something was sent and not flushed.
    var hasSent = false
    var flushIsScheduled = false
  }

  /// What was last found and told of, for what is looked at once a second.
  struct Reports {
    var progress = ProgressMetrics()
    /// Members that answer this leader and take no entries.
    var refusing: Set<NodeID> = []
    var refusals = RefusalState()
  }

  struct Shutdown {
    /// Whether producers may still send.
    var isAccepting = true
    /// Succeeds when nothing waits to be committed.
    var drained: EventLoopPromise<Void>?
    var isClosed = false
  }
}

/// A log that holds what this version cannot read.
package struct RestoreError: Error, Equatable, CustomStringConvertible {
  package var description: String
}

extension RaftCore.Restored {
  /// What a log that was opened tells the core.
  init(from log: Log) throws(RestoreError) {
    guard let hardState = HardState(decoding: log.vote) else {
      throw RestoreError(
        description: "the vote in \(log.path) was written by a version that this one does not know: run that version, "
          + "or remove this node from the cluster and add it again with an empty directory")
    }
    let derived = log.derivedState
    var configurations: [ConfigurationHistory.Entry] = []
    for noted in [derived.previousConfiguration, derived.configuration] {
      guard let noted else { continue }
      guard let configuration = Raft.Configuration(decoding: noted.payload) else {
        throw RestoreError(
          description: "the configuration at index \(noted.index) in \(log.path) was written by a version that "
            + "this one does not know: run that version")
      }
      configurations.append(.init(index: noted.index, configuration: configuration))
    }
    self.init(
      hardState: hardState, start: log.start, end: log.flushedEnd, terms: derived.terms,
      configurations: ConfigurationHistory(configurations), committed: log.committedWhenFull,
      lastFlushed: log.recovery.lostThrough)
  }
}
