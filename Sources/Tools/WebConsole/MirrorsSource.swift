import Basics
import HTTPTypes
import LogFormat
import MirrorMessages
import ProgLogAPI
import ProgLogClient
import ReplicatedState

/// Mirrors as this cluster knows them. The console has no login for their sources.
struct MirrorsSource: Sendable {
  struct Question: Decodable, Sendable {
    let name: String
  }

  let leader: LeaderCall
  let topics: TopicsSource
  let host: any ConsoleHost

  /// Those with a topic that is not promoted yet.
  func list() async throws -> [MirrorSummary] {
    try await Set(self.topics.list().compactMap(\.mirror)).sorted().map(Question.init).map(
      width: RecordSearch.width, self.detail)
  }

  @Sendable func detail(_ question: Question) async throws -> MirrorSummary {
    let answer = try await self.leader { try await $0.describeMirror(question.name, at: $1) }
    guard !answer.topics.isEmpty else { throw PageError(.notFound, "there is no mirror \"\(question.name)\"") }
    return try MirrorSummary(question.name, answer, silence: self.host.silence(ofCopier: answer))
  }
}

/// A mirror's state, by the log and by its copier's last report.
struct MirrorSummary: Encodable, Sendable {
  struct Topic: Encodable, Sendable {
    let name: String
    let state: String
    let partitions: Int
    let records: UInt64
  }

  let name: String
  let source: String
  let state: String
  var topics: [Topic] = []
  /// `nil`: not known.
  let lag: UInt64?
  let lagAgeSeconds: Int64?
  /// Faults that do not stop a promotion.
  var problems: [String]
  /// Reasons for which a promotion would wait or fail.
  var obstacles: [String] = []

  /// - Parameter silence: says so if no copier has reported lately.
  init(_ name: String, _ answer: Proglog_Admin_V1_DescribeMirrorResponse, silence: [String]) throws {
    let report = MirrorReport(answer.report)
    let age = Duration.milliseconds(UInt32(clamping: answer.report.ageMilliseconds))
    let copying = !silence.isEmpty ? "unknown" : report.problem == nil ? "copying" : "stalled"
    let isPromoted = answer.topics.allSatisfy(\.promoted)
    for topic in try MirrorView(answer).topics {
      let halt = topic.isPromoted ? nil : topic.partitions.compactMap(\.progress.halt).first
      if let halt { self.obstacles.append("topic \(topic.name) has halted: \(halt)") }
      // The report does not say which topic its problem is in.
      let state = topic.isPromoted ? "promoted" : halt != nil ? "halted" : copying == "copying" ? copying : "unknown"
      let records = topic.partitions.reduce(0) { $0 + $1.end.rawValue - min($1.start, $1.end).rawValue }
      self.topics.append(Topic(name: topic.name, state: state, partitions: topic.partitions.count, records: records))
    }
    let hasHalted = !self.obstacles.isEmpty
    self.name = name
    self.source = answer.topics.first?.source.address ?? ""
    self.state = hasHalted ? "halted" : report.lateOffsets > 0 ? "written late" : isPromoted ? "promoted" : copying
    self.lagAgeSeconds = answer.hasReport && !isPromoted ? report.ageOfLag(reported: age)?.components.seconds : nil
    self.lag = self.lagAgeSeconds == nil ? nil : report.lag
    self.problems = isPromoted ? [] : silence
    if report.lateOffsets > 0 {
      self.problems.append(
        "the source was written after the promotion: stop its producers. Offsets left there: \(report.lateOffsets)")
    }
    guard !isPromoted else { return }
    if let problem = report.problem { self.obstacles.append("the copier says: \(problem)") }
    if self.lag == nil || !silence.isEmpty {
      self.obstacles.append("the present lag is not known: promote first copies whatever is left")
    } else if report.lag > 0 {
      self.obstacles.append("the copy is behind the source: stop the producers there, and promote copies what is left")
    }
  }
}
