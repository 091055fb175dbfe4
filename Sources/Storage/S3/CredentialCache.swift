import LogFormat
import ReplicatedState

/// Temporary credentials, and when to ask for the next. By the wall clock, as their expiry is.
struct CredentialLease {
  /// Bounds the time for which keys stay in use after their role was changed.
  private static let longestUse = Duration.seconds(1800)
  /// Between two calls to an issuer. Keys may seem expired when they arrive, if this machine's clock is ahead.
  private static let shortestUse = Duration.seconds(5)
  /// After an issuer has failed, so that not every request waits for it.
  private static let longestPostponement = Duration.seconds(60)

  let issued: IssuedCredentials
  private(set) var renewal: Timestamp

  init(_ issued: IssuedCredentials, at now: Timestamp) {
    (self.issued, renewal) = (issued, now)
    schedule(within: Self.longestUse, of: now)
  }

  func isValid(at now: Timestamp) -> Bool { issued.expiry.map { now < $0 } ?? true }

  mutating func postpone(at now: Timestamp) { schedule(within: Self.longestPostponement, of: now) }

  /// Half of what is left, so that there are several more tries before the keys expire.
  private mutating func schedule(within longest: Duration, of now: Timestamp) {
    let half = issued.expiry.map { Duration.microseconds($0.microseconds / 2 - now.microseconds / 2) } ?? longest
    renewal = now.advanced(by: max(Self.shortestUse, min(half, longest)))
  }
}

/// Keeps temporary credentials. Requests that need new ones at the same time share one call to the issuer, and its failure.
actor CredentialCache {
  private let now: @Sendable () -> Timestamp
  private var held: (issuer: CredentialIssuer, lease: CredentialLease)?
  /// Nil while no call is under way. Streams, because waiting for one ends with cancellation.
  private var waiting: [AsyncThrowingStream<Void, any Error>.Continuation]?

  init(now: @escaping @Sendable () -> Timestamp) { self.now = now }

  func credentials(
    of issuer: CredentialIssuer, fetch: @Sendable () async throws -> IssuedCredentials
  ) async throws -> Credentials {
    while true {
      if let lease = lease(of: issuer), now() < lease.renewal || (waiting != nil && lease.isValid(at: now())) {
        return lease.issued.credentials
      }
      guard waiting != nil else { break }
      let (end, continuation) = AsyncThrowingStream<Void, any Error>.makeStream()
      waiting?.append(continuation)
      for try await _ in end {}
      try Task.checkCancellation()
    }
    waiting = []
    var failure: (any Error)?
    defer {
      for continuation in waiting ?? [] { continuation.finish(throwing: failure) }
      waiting = nil
    }
    do {
      let issued = try await fetch()
      held = (issuer, CredentialLease(issued, at: now()))
      return issued.credentials
    } catch {
      try Task.checkCancellation()
      guard var lease = lease(of: issuer), lease.isValid(at: now()) else {
        failure = error
        throw error
      }
      lease.postpone(at: now())
      held = (issuer, lease)
      return lease.issued.credentials
    }
  }

  /// The service has refused these. Newer ones stay.
  func forget(_ refused: Credentials) {
    if held?.lease.issued.credentials == refused { held = nil }
  }

  private func lease(of issuer: CredentialIssuer) -> CredentialLease? { held?.issuer == issuer ? held?.lease : nil }
}
