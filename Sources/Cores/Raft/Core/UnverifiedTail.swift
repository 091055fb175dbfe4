import LogFormat

/// The end of a log after a loss of power. A last write that the disk has damaged or dropped looks the same as one that never
/// finished, so the node cannot tell whether it has acknowledged more than it has.
///
/// Only the other members can tell. An entry that was committed with this node's help is on another disk too, so a candidate that
/// is as up to date as all of them has it. Their requests for votes say where their logs end, which needs no message that an
/// earlier release lacks. A member may be gone for good, so the wait for it has a timeout.
struct UnverifiedTail: Hashable, Sendable {
  private struct Report: Hashable {
    var last: EntryID
    var time: Instant
  }

  /// A time in which other members were heard without a long pause.
  private struct Wait: Hashable {
    /// When the latest of them was first heard: all that have just started get the whole timeout to be joined by the rest.
    var start: Instant
    var lastContact: Instant
    var members: Set<Peer>
  }

  private let timeout: Duration
  private let contactTimeout: Duration
  /// A log that is at least this up to date has every committed entry that this node may have acknowledged.
  private(set) var bound: EntryID
  private var reports: [Peer: Report] = [:]
  private var wait: Wait?
  var isDelayReported = false

  /// - Parameter term: the node's own. It has acknowledged nothing in a later one.
  init(term: Term, settings: Settings) {
    bound = EntryID(index: LogIndex(UInt64.max), term: term)
    timeout = settings.absentMemberTimeout
    contactTimeout = settings.contactTimeout
  }

  /// A leader counts this node's acknowledgements up to `previous` at most, and has committed none beyond its commit index.
  mutating func heard(_ request: AppendRequest) {
    bound = min(bound, EntryID(index: max(request.previous.index, request.commitIndex), term: request.term))
  }

  mutating func heard(_ request: VoteRequest, from sender: Peer, at now: Instant) {
    reports[sender] = Report(last: request.last, time: now)
    noteContact(with: sender, at: now)
  }

  /// Only a member whose log is no more up to date than this node's grants it a vote.
  mutating func heard(_ response: VoteResponse, from sender: Peer, at now: Instant) {
    if response.isGranted, reports[sender] == nil { reports[sender] = Report(last: .none, time: now) }
    noteContact(with: sender, at: now)
  }

  /// The timeout does not run while this node is alone, or the first machine to get its power back would use it up.
  mutating func noteContact(with member: Peer, at now: Instant) {
    var next = currentWait(at: now) ?? Wait(start: now, lastContact: now, members: [])
    if next.members.insert(member).inserted { next.start = now }
    next.lastContact = now
    wait = next
  }

  var heardMembers: [Peer] { reports.keys.sorted { $0.id < $1.id } }

  /// The members that may have an acknowledged entry which a log that ends at `last` lacks.
  func possibleHolders(beyond last: EntryID, among members: [Peer]) -> [Peer] {
    guard last < bound else { return [] }
    return members.filter { member in reports[member].map { $0.last > last } ?? true }
  }

  /// Those of them for which this node still withholds its vote. After the timeout these are only the members that are there and
  /// have more. After twice the timeout there are none, because such a member may be unable to win: it may hear nobody, or the
  /// others may have no disk space for its entries.
  func awaited(beyond last: EntryID, among members: [Peer], at now: Instant) -> [Peer] {
    let holders = possibleHolders(beyond: last, among: members)
    guard hasWaited(timeout, at: now) else { return holders }
    guard !hasWaited(timeout * 2, at: now) else { return [] }
    return holders.filter { isPresent($0, at: now) }
  }

  func isPresent(_ member: Peer, at now: Instant) -> Bool {
    reports[member].map { now < $0.time + contactTimeout } ?? false
  }

  func hasWaited(_ duration: Duration, at now: Instant) -> Bool {
    currentWait(at: now).map { now >= $0.start + duration } ?? false
  }

  private func currentWait(at now: Instant) -> Wait? {
    wait.flatMap { now < $0.lastContact + contactTimeout ? $0 : nil }
  }
}
