import KafkaClient
import LogFormat
import ReplicatedState

/// Copies the source's ACLs and quotas, and follows their changes until the topics are promoted.
actor RightsSync {
  /// They change rarely, and a listing may have megabytes.
  private static let interval = Duration.seconds(15)

  private let link: MirrorLink
  /// The source's, as they were last copied.
  private var copied: (acls: Set<ACL>?, quotas: Rights.Quotas?)
  private var told: Set<String> = []
  private var lastTime: Timestamp?
  /// These wait for a person. Records are copied in spite of them.
  private(set) var problems: [String] = []

  init(_ link: MirrorLink) { self.link = link }

  /// Does nothing if it has been called lately.
  ///
  /// - Returns: a line for each change.
  func sync() async throws -> [String] {
    let now = link.options.clock()
    guard link.options.copiesACLs, lastTime.map({ $0.advanced(by: Self.interval) <= now }) ?? true else { return [] }
    lastTime = now
    problems = []
    guard let view = try await attempt("ACLs and quotas", { try await link.target.view(withOffsets: false) }) else {
      return []
    }
    let closed = view.topics.filter { !$0.isPromoted }.map(\.name)
    let promoted = view.topics.filter(\.isPromoted).map(\.name) + link.progress.deletedTopics(seeing: view)
    guard promoted.isEmpty || !closed.isEmpty else {
      tell(["ACLs and quotas are not copied, because all topics are promoted"])
      // If another topic arrives, the source's changes until then are not made up for.
      copied = (nil, nil)
      return []
    }
    let acls = try await attempt("ACLs") { try await syncACLs(closed: closed, promoted: promoted) }
    let quotas = try await attempt("quotas") { try await syncQuotas(hasPromoted: !promoted.isEmpty) }
    return (acls ?? []) + (quotas ?? [])
  }

  /// - Returns: nil after a failure, which is kept as a problem.
  private func attempt<Value: Sendable>(_ subject: String, _ body: () async throws -> Value) async throws -> Value? {
    do { return try await body() } catch {
      try Task.checkCancellation()
      problems.append("the \(subject) are not copied: \(error)")
      return nil
    }
  }

  private func syncACLs(closed: [String], promoted: [String]) async throws -> [String] {
    let source = Rights(source: try await link.source.acls(), [])
    tell(source.omitted)
    var stage = Rights.Stage(closed: closed, promoted: promoted)
    if !promoted.isEmpty { stage.here = try await link.target.acls() ?? copied.acls ?? [] }
    guard let before = copied.acls else {
      let changes = source.firstChanges(at: stage)
      try await link.target.change(changes)
      let differences = source.differences(from: Rights(acls: try await link.target.acls() ?? []), for: closed)
      tell(differences.map { "\($0): unless that is intended, use 'logctl acl add' or 'logctl acl remove'" })
      copied.acls = source.followed(at: stage).acls
      return ["copied \(changes.added.count) ACL\(changes.added.count == 1 ? "" : "s")"]
    }
    let changes = source.changes(since: Rights(acls: before), at: stage)
    if !changes.isEmpty { try await link.target.change(changes) }
    copied.acls = source.followed(at: stage).acls
    return changes.added.map { "added the ACL '\($0)'" } + changes.removed.map { "removed the ACL '\($0)'" }
  }

  private func syncQuotas(hasPromoted: Bool) async throws -> [String] {
    let source = Rights(source: [], try await link.source.quotas())
    tell(source.omitted)
    // After a promotion, a quota that differs may have been changed here.
    let changes = source.changes(since: Rights(quotas: copied.quotas ?? (hasPromoted ? source.quotas : [:])))
    if !changes.isEmpty { try await link.target.change(changes) }
    copied.quotas = source.quotas
    return changes.isEmpty ? [] : ["copied \(changes.quotas.count) quota\(changes.quotas.count == 1 ? "" : "s")"]
  }

  private func tell(_ notes: [String]) {
    for note in notes where told.insert(note).inserted { link.options.note(note) }
  }
}

extension MirrorLink {
  enum RightsVerdict: Equatable {
    /// With a clause on what was found.
    case proved(String)
    case unproved(String)
  }

  /// Compares the rights to these topics, if the mirror copies rights or has done so.
  func compareRights(for topics: [String]) async throws -> RightsVerdict {
    guard options.provesRights else { return .proved("not compared, as asked") }
    let remedy = "or go on without this proof with --skip-rights"
    do {
      guard let acls = try await target.acls() else { return .proved("this cluster checks no access") }
      guard options.copiesACLs || !acls.isEmpty else { return .proved(Self.rightsNotCopied) }
      var (source, here) = (Rights(source: try await self.source.acls(), []), Rights(acls: acls))
      guard options.copiesACLs || !source.acls.isDisjoint(with: acls) else { return .proved(Self.rightsNotCopied) }
      source.quotas = Rights(source: [], try await self.source.quotas()).quotas
      if !source.quotas.isEmpty { here.quotas = try await target.quotas() }
      let differences = source.differences(from: here, for: topics)
      guard differences.isEmpty else {
        return .unproved(
          "\(differences.abridged): 'logctl mirror run --acls' adds what is missing until a topic is promoted, and "
            + "'logctl acl add' and 'logctl acl remove' change single ACLs; \(remedy)")
      }
      return .proved("the ACLs of these topics and their users, and the quotas, are those of the source")
    } catch  where !error.mayPass && !Task.isCancelled {
      return .unproved("the rights cannot be compared: \(error); \(remedy)")
    }
  }

  private static let rightsNotCopied = "none are copied, so only this cluster's own apply"
}
