import Basics
import KubernetesClient
import Logging
import ServiceLifecycle
import Synchronization

/// Finds out what the API server can do, and again from time to time: a Prometheus operator may be installed, and the
/// server be upgraded, while we run.
final class CapabilityWatch: Service {
  static let refreshInterval = Duration.seconds(600)
  /// As informers wait for a server that does not answer.
  static let backOff = ExponentialBackOff(base: .milliseconds(800), limit: .seconds(30))

  private struct State {
    var capabilities = Capabilities()
    var isKnown = false
  }

  private let discover: @Sendable () async throws(KubernetesError) -> APIDiscovery
  private let logger: Logger
  private let state = Mutex(State())
  private let changes = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

  init(logger: Logger, discover: @escaping @Sendable () async throws(KubernetesError) -> APIDiscovery) {
    self.logger = logger
    self.discover = discover
  }

  var current: Capabilities { state.withLock { $0.capabilities } }
  var isKnown: Bool { state.withLock { $0.isKnown } }

  /// Returns when the server has answered once. To be waited for by one task.
  func waitUntilKnown() async throws(CancellationError) {
    for await _ in changes.stream where isKnown { return }
    if !isKnown { throw CancellationError() }
  }

  func run() async throws {
    // Ends by cancellation: whatever was asked last is of no use any more.
    await cancelWhenGracefulShutdown {
      var failures = 0
      while !Task.isCancelled {
        failures = await self.refresh() ? 0 : failures + 1
        let delay = failures == 0 ? Self.refreshInterval : Self.backOff.delay(failures: failures)
        try? await Task.sleep(for: delay)
      }
    }
  }

  /// Returns false when the server did not answer: what was known stays.
  func refresh() async -> Bool {
    do {
      let discovery = try await discover()
      let (capabilities, isChanged) = state.withLock { state in
        let previous = state.isKnown ? state.capabilities : nil
        state.capabilities = state.capabilities.updated(by: discovery)
        state.isKnown = true
        return (state.capabilities, previous.map { $0 != state.capabilities } ?? false)
      }
      changes.continuation.yield()
      logger.log(
        level: isChanged ? .info : .debug, "the API server's capabilities",
        metadata: capabilities.logMetadata(discovery))
      return true
    } catch {
      if !Task.isCancelled {
        logger.warning("cannot detect the API server's capabilities", metadata: ["error": "\(error)"])
      }
      return false
    }
  }
}

extension Capabilities {
  fileprivate func logMetadata(_ discovery: APIDiscovery) -> Logger.Metadata {
    [
      "version": "\(discovery.version.map { "\($0.major).\($0.minor)" } ?? "unknown")",
      "disruption-budgets": "\(disruptionBudget?.apiVersion ?? "none")",
      "pod-monitors": "\(hasPodMonitors)",
    ]
  }
}

extension ResourceType {
  /// Disruption budgets before Kubernetes 1.21; gone in 1.25.
  static let disruptionBudgetBeta = ResourceType(
    group: "policy", version: "v1beta1", kind: "PodDisruptionBudget", plural: "poddisruptionbudgets")
}

extension Capabilities {
  /// The resource types to look up by API discovery.
  static let questions = [ResourceType.disruptionBudget, .disruptionBudgetBeta, .podMonitor, .progLogTopic]

  /// `unhealthyPodEvictionPolicy` is on without being asked for from here on. An older server would drop the field
  /// silently, and the operator would find it missing at each pass.
  private static let unhealthyPodEviction = APIDiscovery.ServerVersion(major: 1, minor: 27)
  private static let namespaceNames = APIDiscovery.ServerVersion(major: 1, minor: 21)

  /// Returns the capabilities that discovery found. An unknown one keeps its previous value, except for disruption
  /// budgets.
  func updated(by discovery: APIDiscovery) -> Capabilities {
    var new = self
    switch (discovery.serves(.disruptionBudget), discovery.serves(.disruptionBudgetBeta)) {
    case (false?, false?): new.disruptionBudget = nil
    // Unknown is a version that is listed and could not be read: none of its group has ever been without budgets, and an
    // informer of the wrong version would never end its first list.
    case (false?, _): new.disruptionBudget = .disruptionBudgetBeta
    default: new.disruptionBudget = .disruptionBudget
    }
    if let version = discovery.version {
      new.hasUnhealthyPodEviction = version >= Self.unhealthyPodEviction
      new.hasNamespaceNames = version >= Self.namespaceNames
    }
    new.hasPodMonitors = discovery.serves(.podMonitor) ?? hasPodMonitors
    new.hasTeams = [.progLogTopic, .progLogUser].allSatisfy { discovery.serves($0) ?? hasTeams }
    new.hasMirrors = discovery.serves(.progLogMirror) ?? hasMirrors
    new.hasQueues = discovery.serves(.progLogQueue) ?? hasQueues
    return new
  }
}

/// A controller that is made once it is known what the API server can do, and so what there is to watch.
final class DiscoveredController: Service {
  private let capabilities: CapabilityWatch
  private let make: @Sendable () -> Controller
  private let made = Mutex<Controller?>(nil)

  init(_ capabilities: CapabilityWatch, make: @escaping @Sendable () -> Controller) {
    self.capabilities = capabilities
    self.make = make
  }

  /// The names of everything that is not loaded yet, as `/readyz` lists them.
  var unsynced: [String] { made.withLock { $0?.unsynced } ?? ["the API server's capabilities"] }

  func run() async throws {
    let isKnown = await cancelWhenGracefulShutdown { (try? await self.capabilities.waitUntilKnown()) != nil }
    guard isKnown else { return }
    let controller = make()
    made.withLock { $0 = controller }
    try await controller.run()
  }
}
