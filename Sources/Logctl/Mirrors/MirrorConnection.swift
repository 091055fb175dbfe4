import GRPCCore
import KafkaClient
import LogFormat
import Mirror
import MirrorMessages
import ProgLogAPI
import ProgLogClient
import ReplicatedState
import SwiftProtobuf

/// One mirror of a cluster, over gRPC.
struct MirrorConnection: MirrorTarget {
  let client: ProgLogClient
  let name: String
  /// Without TLS, a cluster checks no access.
  var hasTLS = true

  func describe(withOffsets: Bool = false) async throws -> Proglog_Admin_V1_DescribeMirrorResponse {
    try await self.call {
      try await $0.describeMirror(.with { ($0.mirror, $0.withOffsets) = (self.name, withOffsets) }, options: $1)
    }
  }

  func view(withOffsets: Bool) async throws -> MirrorView {
    try MirrorView(try await self.describe(withOffsets: withOffsets))
  }

  func declare(_ topic: TopicDeclaration, validatesOnly: Bool) async throws {
    let request = Proglog_Admin_V1_DeclareTopicRequest.with {
      ($0.name, $0.partitions, $0.settings) = (topic.name, UInt32(clamping: topic.partitions), topic.settings)
      ($0.source, $0.validateOnly) = (topic.source.message, validatesOnly)
    }
    _ = try await self.call { try await $0.declareTopic(request, options: $1) }
  }

  func copy(_ copies: [PartitionCopy]) async throws {
    let request = Proglog_Admin_V1_CopyBatchesRequest.with {
      ($0.mirror, $0.parts) = (self.name, copies.map(\.message))
    }
    _ = try await self.call { try await $0.copyBatches(request, options: $1) }
  }

  func copy(_ offsets: [MirroredOffset]) async throws {
    let request = Proglog_Admin_V1_CopyOffsetsRequest.with {
      ($0.mirror, $0.offsets) = (self.name, offsets.map(\.message))
    }
    _ = try await self.call { try await $0.copyOffsets(request, options: $1) }
  }

  func copy(queueStarts: [MirroredOffset]) async throws -> [String: String] {
    let request = Proglog_Admin_V1_CopyQueueStartsRequest.with {
      ($0.mirror, $0.starts) = (self.name, queueStarts.map(\.message))
    }
    return try await self.call { try await $0.copyQueueStarts(request, options: $1) }.refusals
  }

  func promote(ends: [TopicID: [Offset]], offsets: [MirroredOffset]) async throws {
    var request = Proglog_Admin_V1_PromoteTopicsRequest()
    (request.mirror, request.offsets) = (self.name, offsets.map(\.message))
    request.topics = ends.map { id, ends in .with { ($0.id, $0.endOffsets) = ("\(id)", ends.map(\.rawValue)) } }
    _ = try await self.call { [request] in try await $0.promoteTopics(request, options: $1) }
  }

  func report(_ report: MirrorReport) async throws {
    _ = try await self.call {
      try await $0.reportMirror(.with { ($0.mirror, $0.report) = (self.name, report.message) }, options: $1)
    }
  }

  // MARK: Rights

  /// The most filters that a request may have, and far below what one entry holds.
  private static let rightsAtOnce = 500

  func acls() async throws -> Set<ACL>? {
    guard self.hasTLS else { return nil }
    let acls = try await self.callRights { try await $0.listAcls(.init(), options: $1).acls }.map {
      KafkaACL(
        resourceType: Int8(clamping: $0.resourceType.rawValue), name: $0.name,
        patternType: Int8(clamping: $0.patternType.rawValue), principal: $0.principal, host: $0.host,
        operation: Int8(clamping: $0.operation.rawValue), permission: Int8(clamping: $0.permission.rawValue))
    }
    return Set(acls.compactMap(ACL.init))
  }

  func quotas() async throws -> Rights.Quotas {
    var quotas = Rights.Quotas()
    for message in try await self.callRights({ try await $0.listQuotas(.init(), options: $1).quotas }) {
      if let quota = Rights.Quota(entity: message.parts, key: message.key) { quotas[quota] = message.value }
    }
    return quotas
  }

  func change(_ rights: Rights.Changes) async throws {
    func pieces<Element>(_ all: [Element]) -> [[Element]] {
      all.pieces(of: Self.rightsAtOnce)
    }
    for acls in pieces(rights.added.map(Proglog_Admin_V1_Acl.init)) {
      _ = try await self.callRights { try await $0.createAcls(.with { $0.acls = acls }, options: $1) }
    }
    for acls in pieces(rights.removed.map(Proglog_Admin_V1_Acl.init)) {
      _ = try await self.callRights { try await $0.deleteAcls(.with { $0.filters = acls }, options: $1) }
    }
    for quotas in pieces(rights.quotas.map { Proglog_Admin_V1_Quota($0.entity, $0.key, $1) }) {
      _ = try await self.callRights { try await $0.setQuotas(.with { $0.quotas = quotas }, options: $1) }
    }
  }

  // MARK: Calls

  private func callRights<Result: Sendable>(
    _ body: @escaping @Sendable (RightsStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    do { return try await self.client.callRights(body) } catch let error as ProgLogError {
      throw Self.translate(error)
    }
  }

  private func call<Result: Sendable>(
    _ body: @escaping @Sendable (MirrorStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    do { return try await self.client.callMirrors(body) } catch let error as ProgLogError {
      throw Self.translate(error)
    }
  }

  private static func translate(_ error: ProgLogError) -> any Error {
    let text = Failure.text(error)
    switch error {
    case .unreachable, .unavailable, .deadlineExceeded, .notLeader, .outcomeUnknown:
      return MirrorError(text, isTransient: true, cause: error)
    case .server(let refusal) where refusal.code == "ABORTED": return MirrorRefusal.outdated
    case .server(let refusal) where refusal.code == "INVALID_ARGUMENT":
      let (topic, index) = (
        refusal.metadata["topic_id"].flatMap(TopicID.init), refusal.metadata["partition"].flatMap { Int($0) }
      )
      return MirrorRefusal.invalid(refusal.message, topic.flatMap { topic in index.map { .init(topic, $0) } })
    // A full disk, or a leader that is overloaded.
    case .server(let refusal): return MirrorError(text, isTransient: refusal.code == "RESOURCE_EXHAUSTED")
    default: return MirrorError(text)
    }
  }
}

extension Proglog_Admin_V1_DescribeMirrorResponse {
  /// The copier's last report to this leader, and its age.
  var lastReport: (report: MirrorReport, age: Duration)? {
    self.hasReport ? (MirrorReport(self.report), .milliseconds(UInt32(clamping: self.report.ageMilliseconds))) : nil
  }

  /// How far the mirror was behind when that was last known, as a sentence.
  var lastKnownLag: String {
    guard let (report, age) = self.lastReport else {
      return "the lag is not known: no copier has reported to this leader"
    }
    guard let seconds = report.ageOfLag(reported: age)?.components.seconds else { return "the lag is not known" }
    return "the source was last seen \(seconds) s ago, and the mirror was \(report.lag.counting("offset")) behind then"
  }
}
