import FoundationEssentials
import ProgLogAPI
import ProgLogClient

/// The cluster as the caller may see it.
actor ClusterMonitor {
  struct Server: Encodable, Sendable {
    let id: String
    let address: String
    let leader: Bool
  }

  struct State: Encodable, Sendable {
    /// The log's name, as the caller gave it.
    var name: String
    var allowsChanges: Bool
    var schemas: RecordCodecs.State
    var cluster: HostValue?
    /// The members as anybody may know them, where the caller may not ask for more.
    var servers: [Server]?
    /// Why `cluster` is missing, if that is by the access rules.
    var denial: String?
    /// Set if the addresses now lead to another cluster, with the remedy.
    var replacement: String?
    /// The leader's settings, or another node's if no leader answered.
    var settings: [String: String] = [:]
    /// The newest moment that the archive can restore, in seconds since 1970.
    var restorableUntil: Int64?
    var archiveProblem: String?
    /// The sizes of the merged files in object storage, of those that are borrowed, and of all files on the node's
    /// disk.
    var remoteBytes: UInt64?
    var borrowedBytes: UInt64?
    var localBytes: UInt64?
    /// Steps of the operator.
    var plan: [String] = []
    /// Why something is not shown.
    var notes: [String] = []
  }

  /// Just below the time between two questions of a page.
  static let freshness = Duration.milliseconds(900)
  /// The operator's plan changes with what happens in Kubernetes, whose API server is not asked as often.
  private static let planFreshness = Duration.seconds(5)
  /// The servers log each denial, and rights seldom change.
  private static let denialFreshness = Duration.seconds(300)
  /// A server that is away must not hold up the others' answers.
  static let timeout = Duration.seconds(2)

  private let session: ConsoleSession
  private let client: ProgLogClient

  private let shared = SharedAnswer<State>(lifetime: ClusterMonitor.freshness)
  private let plan = SharedAnswer<[String]>(lifetime: ClusterMonitor.planFreshness)
  private var denial: (message: String, until: ContinuousClock.Instant)?
  /// Members that were seen: they answer also when those are gone that the caller named.
  private var seen: [NodeAddress] = []

  init(session: ConsoleSession, client: ProgLogClient) {
    self.session = session
    self.client = client
  }

  func state() async throws -> State { try await self.shared.value { await self.ask() } }

  private func ask() async -> State {
    var state = State(
      name: self.session.name, allowsChanges: self.session.allowsChanges, schemas: self.session.codecs.state)
    if let denial, .now < denial.until { state.denial = denial.message } else { await self.askMembers(&state) }
    if state.cluster == nil {
      do {
        state.servers = try await self.client.servers().map {
          Server(id: $0.id, address: $0.address, leader: $0.isLeader)
        }
      } catch let error as ProgLogError where error.isOfUnexpectedCluster {
        state.replacement = PageError(error, host: self.session.host).message
        state.notes = []
      } catch {
        if state.notes.isEmpty { state.notes.append("The servers are not shown: \(self.session.host.text(of: error))") }
      }
    }
    if let readPlan = self.session.readPlan {
      do { state.plan = try await self.plan.value(asking: readPlan) } catch {
        state.notes.append("The operator's plan is not shown: \(error)")
      }
    }
    return state
  }

  private func askMembers(_ state: inout State) async {
    let given = self.session.configuration
    let admin = AdminClient(
      timeout: Self.timeout, connectionTimeout: Self.timeout, security: given.security, pin: given.pin)
    guard var survey = try? await self.session.host.survey(seeds: given.seeds, client: admin) else { return }
    let others = self.seen.filter { !given.seeds.contains($0) }
    if survey.status == nil, let second = try? await self.session.host.survey(seeds: others, client: admin),
      second.status != nil
    {
      survey = second
    }
    let reports = survey.reports.compactMap { try? $0.get() }
    if let report = reports.first(where: { $0.state == .leader }) ?? reports.first {
      state.cluster = survey.status.map(HostValue.init)
      state.settings = report.settings
      (state.restorableUntil, state.archiveProblem) = (report.restorableUntil, report.archiveProblem)
      (state.remoteBytes, state.borrowedBytes) = (report.remote?.bytes, report.remote?.borrowedBytes)
      state.localBytes = report.remote?.localBytes
      self.seen = reports.flatMap(\.members).compactMap { try? NodeAddress(parsing: $0.address) }
        .reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
      return
    }
    let errors = survey.reports.compactMap {
      if case .failure(let error) = $0 { PageError(error, host: self.session.host) } else { nil }
    }
    if let denied = errors.first(where: \.isDenial) {
      state.denial = denied.message
      self.denial = (denied.message, .now + Self.denialFreshness)
    } else if let error = errors.first {
      state.notes.append("State and lag of the servers are not shown: \(error.message)")
    }
  }
}
