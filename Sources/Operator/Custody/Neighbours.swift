import KubernetesClient
import Synchronization

/// The other installations that serve ProgLogs which we see too.
final class Neighbours: Sendable {
  /// A Lease is read this often at most, however many logs name it.
  private static let interval = Duration.seconds(10)
  /// When marks are tried again that the API server has dropped.
  private static let markInterval = Duration.seconds(600)

  private struct State {
    var sightings: [Installation: LeaseSighting] = [:]
    var markLost: ContinuousClock.Instant?
  }

  private let now: @Sendable () -> ContinuousClock.Instant
  private let state = Mutex(State())

  init(now: @escaping @Sendable () -> ContinuousClock.Instant = { .now }) { self.now = now }

  /// Why an installation must be taken for one that runs; nil: it is gone.
  /// - Parameter isOurs: whether it is ours, and this process runs without an election.
  func whyAlive(
    _ installation: Installation, isOurs: Bool, _ api: any KubernetesAPI
  ) async throws(KubernetesError) -> String? {
    let known = state.withLock { $0.sightings[installation] }
    if let known, known.time.duration(to: now()) < Self.interval { return known.whyAlive(at: now(), isOurs: isOurs) }
    let sighting: LeaseSighting
    do {
      sighting = LeaseSighting(try await api.get(.lease, installation.lease), after: known, at: now())
    } catch  where error.isForbidden {
      sighting = LeaseSighting(unreadable: error.description, at: now())
    }
    state.withLock { $0.sightings[installation] = sighting }
    return sighting.whyAlive(at: now(), isOurs: isOurs)
  }

  /// Whether marks are kept, as far as is known: a resource definition of an earlier release has no field for them.
  var keepsMarks: Bool { state.withLock { $0.markLost }.map { $0.duration(to: now()) >= Self.markInterval } ?? true }

  func markLost() { state.withLock { $0.markLost = now() } }
}
