import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import Synchronization

/// The shell of ``SegmentRepair`` on every member: reports damage, hands leadership over, and asks the others for what is missing.
struct SegmentRepairer {
  /// For one part; a member may replay a segment for it.
  private static let readTimeout = Duration.seconds(30)
  private static let askTimeout = Duration.seconds(3)
  /// The wait after a failure doubles up to this, for each attempt reads and writes a segment.
  private static let longestBackoff = Duration.seconds(30)

  /// The advice for a file that the system does not let the node read.
  static let systemRemedy =
    "the node keeps the file and tries again; check its owner and mode, the limit on open files, and the disk"

  struct Unrepaired: Error, CustomStringConvertible { var description: String }

  private let files: NodeFiles
  /// The segments whose damage has been logged.
  private var reported: Set<LogIndex> = []
  private var backoff = Duration.zero
  private var nextAttempt = NIODeadline.distantPast
  private var failure: (any Error)?
  private let damaged = Gauge(label: "proglog_damaged_segments")
  private let found = Counter(label: "proglog_segment_damage_total")
  private let repaired = Counter(label: "proglog_segment_repairs_total")

  init(files: NodeFiles) {
    self.files = files
    damaged.record(0)
    found.increment(by: files.log.recovery.discardedTail == nil && files.log.recovery.rebuiltCheckpoint == nil ? 0 : 1)
  }

  mutating func repairSegments() async throws {
    let noted = files.log.damage.map(\.segment)
    guard !noted.isEmpty || !reported.isEmpty else { return }
    if nextAttempt <= files.now || !reported.isSuperset(of: noted) {
      failure = nil
      for segment in noted {
        do { try await repair(segment) } catch { failure = failure ?? error }
      }
      backoff = failure == nil ? .zero : min(max(backoff * 2, .seconds(1)), Self.longestBackoff)
      nextAttempt = files.now + TimeAmount(backoff)
    }
    publish()
    if let failure, !reported.isEmpty { throw failure }
  }

  private mutating func publish() {
    let damage = files.log.damage.filter { reported.contains($0.segment) }
    reported = Set(damage.map(\.segment))
    damaged.record(damage.count)
    let progress = failure == nil ? "it is being repaired" : "no member has supplied it yet: see the node's log"
    let text = damage.first.map { "\($0.error.finding); \($0.error.isOfSystem ? Self.systemRemedy : progress)" }
    files.replica.updateFiles { $0.damage = text }
  }

  private mutating func repair(_ segment: LogIndex) async throws {
    let files = files
    guard var repair = try await files.runBlocking({ try SegmentRepair(ofSegmentAt: segment, in: files.log) })
    else { return }
    if reported.insert(segment).inserted {
      let isDamaged = !repair.damage.isOfSystem
      if isDamaged { found.increment() }
      let remedy = isDamaged ? "check the disk; the node repairs it from other members" : Self.systemRemedy
      files.logger.error(
        isDamaged ? "a segment is damaged" : "a segment cannot be read",
        metadata: ["damage": "\(repair.damage.finding)", "what_to_do": "\(remedy)"])
      publish()
    }
    let status = try await files.nodeStatus()
    await handOver(status)
    try await files.runBlocking { [repair] in try files.makeSpace(for: repair.bytes) }
    defer { files.activity.withLock { $0 = "" } }
    while true {
      files.activity.withLock { $0 = "repairing segment \(segment)" }
      let request: LogPart.Request?
      (repair, request) = try await files.runBlocking { [repair] in
        var repair = repair
        let request = try repair.advance()
        return (repair, request)
      }
      guard let request else { break }
      repair = try await supply(request, to: repair, status)
    }
    repaired.increment()
    files.replica.noteStart()
    files.logger.notice("repaired a damaged segment", metadata: ["first_index": "\(segment)"])
  }

  private func supply(
    _ request: LogPart.Request, to repair: SegmentRepair, _ status: NodeStatus
  ) async throws -> SegmentRepair {
    var reasons: [String] = []
    for (peer, address) in status.sources {
      do {
        let part = try await files.members.read(request, from: address, timeout: Self.readTimeout)
        return try await files.runBlocking {
          var repair = repair
          try repair.accept(part)
          return repair
        }
      } catch { reasons.append("\(peer): \(error)") }
    }
    let remedy = "if none can, restore a backup, or stop the node and run 'logctl log repair'"
    throw Unrepaired(
      description: ([repair.damage.finding, "no other member could supply it"] + reasons + [remedy]).joined(
        separator: "; "))
  }

  /// Kafka's consumers and the followers read from the leader alone. Only to a member without damage, or two would take turns.
  private func handOver(_ status: NodeStatus) async {
    guard status.raft.role.role == .leader else { return }
    let caughtUp = status.raft.followers.filter { $0.isActive && $0.match >= status.raft.commitIndex }.map(\.peer)
    for (peer, address) in status.sources where caughtUp.contains(peer) && status.configuration?.isVoter(peer) == true {
      guard let report = try? await files.members.report(from: address, timeout: Self.askTimeout),
        report.damagedSegmentCount == 0, report.lackingFileCount == 0
      else { continue }
      files.logger.notice("handing leadership to a member without damage", metadata: ["member": "\(peer)"])
      return files.transferLeadership(to: peer)
    }
  }
}
