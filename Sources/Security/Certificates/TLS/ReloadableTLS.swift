import Crypto
import Synchronization

#if canImport(FoundationEssentials)
package import FoundationEssentials
#else
package import Foundation
#endif

/// Certificate, key and authorities from files, for new connections as the files are now. Connections that are open keep
/// what they began with.
///
/// A set that is wrong changes nothing: the last good one stays. That covers a set of which only a part was replaced so
/// far: the key has to belong to the certificate, and the authorities have to vouch for it.
package final class ReloadableTLS: Sendable {
  /// How often the files are looked at. A Secret takes up to a minute to reach its volume anyway.
  package static let defaultInterval = Duration.seconds(10)

  package let sources: TLSSources
  private let profile: CertificateProfile
  private let clock: WallClock
  private let state: Mutex<State>

  private struct State {
    var contexts: TLSContexts
    var changes: ReloadStateMachine
  }

  /// - Parameters:
  ///   - sources: paths.
  ///   - profile: what the certificate has to pass for: `.node` for one that other nodes see.
  /// - Throws: when the first set is wrong already.
  package init(
    _ sources: TLSSources, profile: CertificateProfile, clock: WallClock = WallClock()
  ) async throws(TLSMaterialError) {
    self.sources = sources
    self.profile = profile
    self.clock = clock
    let files = try TLSFileSet(reading: sources)
    let contexts = try TLSContexts(await files.material(sources, profile: profile, clock: clock), clock: clock)
    state = Mutex(State(contexts: contexts, changes: ReloadStateMachine(loaded: files.digest)))
  }

  /// For the next connection. Any thread.
  package var current: TLSContexts { state.withLock { $0.contexts } }

  /// Looks at the files.
  ///
  /// - Parameter trigger: `.asked` on SIGHUP, when somebody wants to know at once; `.poll` otherwise.
  package func reload(_ trigger: ReloadTrigger) async -> ReloadOutcome {
    let files: TLSFileSet
    do { files = try TLSFileSet(reading: sources) } catch {
      return state.withLock { $0.changes.failed(error, of: nil, trigger) }
    }
    let digest = files.digest
    guard state.withLock({ $0.changes.isWorthLoading(digest) }) else { return .unchanged }
    do {
      let material = try await files.material(sources, profile: profile, clock: clock)
      return try replace(material, digest)
    } catch {
      return state.withLock { $0.changes.failed(error, of: digest, trigger) }
    }
  }

  private func replace(_ material: TLSMaterial, _ digest: SHA256Digest) throws(TLSMaterialError) -> ReloadOutcome {
    let contexts = try TLSContexts(material, generation: current.generation + 1, clock: clock)
    state.withLock {
      $0.contexts = contexts
      $0.changes.loaded(digest)
    }
    return .replaced(contexts)
  }

  /// Looks at the files again and again, until the task is cancelled. One call at a time.
  ///
  /// - Parameter report: told whatever is worth a line in the log.
  package func run(
    every interval: Duration = defaultInterval, clock: some Clock<Duration>,
    report: (ReloadOutcome) -> Void
  ) async {
    while !Task.isCancelled {
      do { try await clock.sleep(for: interval) } catch { return }
      let outcome = await reload(.poll)
      if outcome.isWorthReporting { report(outcome) }
    }
  }
}

/// When a set of files is loaded, and when its failure is worth telling.
struct ReloadStateMachine: Sendable {
  /// The failure that the last check found. The digest is nil if the files could not be read.
  private struct Failure: Sendable {
    let digest: SHA256Digest?
    let error: TLSMaterialError
    var wasTold: Bool
  }

  private var loadedDigest: SHA256Digest
  private var failure: Failure?

  init(loaded digest: SHA256Digest) { loadedDigest = digest }

  /// Whether a set has to be looked into: it is another than the one in use. A wrong set is looked into each time, for
  /// that may be because of the time: it was not yet valid, say.
  mutating func isWorthLoading(_ digest: SHA256Digest) -> Bool {
    guard digest == loadedDigest else { return true }
    failure = nil
    return false
  }

  mutating func loaded(_ digest: SHA256Digest) {
    loadedDigest = digest
    failure = nil
  }

  /// - Parameter digest: of the set that was wrong; nil when not all files could be read.
  mutating func failed(
    _ error: TLSMaterialError, of digest: SHA256Digest?, _ trigger: ReloadTrigger
  ) -> ReloadOutcome {
    let isKnown = failure.map { $0.digest == digest && $0.error.isLike(error) } ?? false
    let wasTold = isKnown && failure?.wasTold == true
    let tells = trigger == .asked || (isKnown && !wasTold)
    failure = Failure(digest: digest, error: error, wasTold: wasTold || tells)
    if tells { return .failed(error) }
    return wasTold ? .unchanged : .settling
  }
}

extension TLSMaterialError {
  /// Whether it says the same as another, but for the time.
  fileprivate func isLike(_ other: TLSMaterialError) -> Bool {
    guard source == other.source else { return false }
    if case .leaf(let error) = problem, case .leaf(let otherError) = other.problem {
      return error.label == otherError.label
    }
    return problem == other.problem
  }
}

/// Why the files are looked at.
package enum ReloadTrigger: Sendable, Hashable {
  /// It is time.
  case poll
  /// Somebody asked for it, and wants an answer.
  case asked
}

/// The result of checking the files for changes.
package enum ReloadOutcome: Sendable {
  /// They are what they were.
  case unchanged
  /// They are wrong, maybe because somebody is replacing them just now: the next look will tell.
  case settling
  /// New connections use another set.
  case replaced(TLSContexts)
  /// They are wrong, and stay so: the last good set stays. Said once for each wrong set, or when asked.
  case failed(TLSMaterialError)

  package var isWorthReporting: Bool {
    switch self {
    case .unchanged, .settling: false
    case .replaced, .failed: true
    }
  }
}

/// Until when certificates are valid.
package struct TLSExpiry: Sendable, Hashable {
  package let leaf: Date
  package let authorities: [Authority]

  package struct Authority: Sendable, Hashable {
    /// Its subject, such as `CN=ProgLog CA 3f9a1c2b`.
    package let name: String
    package let notAfter: Date
  }
}

/// The time of day, which certificates are about; a test has its own.
package struct WallClock: Sendable {
  package let now: @Sendable () -> Date

  package init(now: @escaping @Sendable () -> Date = { Date() }) { self.now = now }
}
