import Basics
import CoreMetrics
import Crypto
import FoundationEssentials
package import Logging
package import NIOCore
import Synchronization

/// Says whose a bearer token is, for all ports of a node. From any thread.
package final class TokenVerifier: Sendable {
  /// Leaves space for other headers in gRPC's 16 KiB of metadata.
  package static let maximumTokenBytes = 12 << 10
  /// gRPC and HTTP send the token with every call. An entry takes at most 1 KiB.
  static let maximumCached = 16_384
  /// Verifications under way; more than those that may wait for a key.
  private static let maximumPending = 4 * IssuerKeys.maximumWaiting

  private struct Cache {
    /// By digest, so that no token stays in memory.
    var grants: [SHA256Digest: Grant] = [:]
    /// The generation of the keys that verified the cached tokens.
    var generation = 0
  }

  package let keys: IssuerKeys
  private let rules: TokenRules
  private let now: @Sendable () -> Double
  private let logger: Logger
  private let cache = Mutex(Cache())
  private let pending = Atomic(0)
  /// By port and listener.
  private let throttles = Mutex<[[String?]: LogThrottle]>([:])
  private let verified = Counter(label: "proglog_token_verifications_total")
  private let refused = Dictionary(
    uniqueKeysWithValues: TokenRefusal.Reason.allCases.map {
      ($0, Counter(label: "proglog_token_refusals_total", dimensions: [("reason", $0.rawValue)]))
    })

  /// - Parameter now: in seconds since 1970.
  package init(rules: TokenRules, keys: IssuerKeys, logger: Logger, now: (@Sendable () -> Double)? = nil) {
    (self.rules, self.keys, self.logger) = (rules, keys, logger)
    self.now = now ?? { Date.now.timeIntervalSince1970 }
  }

  /// The token in the value of an `authorization` header (RFC 6750 §2.1); nil if that has another scheme.
  package static func token(inHeader value: String) -> String? {
    let scheme = value.utf8.prefix { $0 != UInt8(ascii: " ") }
    guard scheme.lazy.map({ $0 | 0x20 }).elementsEqual("bearer".utf8) else { return nil }
    return String(Substring(value.utf8[scheme.endIndex...].drop { $0 == UInt8(ascii: " ") }))
  }

  /// Completes at once for a token that was verified before. Any other is verified off the event loop.
  ///
  /// `address` and `attempt` are for the log.
  package func verify(
    _ token: String, from address: SocketAddress?, for attempt: LoginAttempt, on eventLoop: any EventLoop
  ) -> EventLoopFuture<Result<TokenLogin, TokenRefusal>> {
    var text = token
    let digest = text.withUTF8 { SHA256.hash(data: UnsafeRawBufferPointer($0)) }
    if let login = cached(digest) { return eventLoop.makeSucceededFuture(.success(login)) }
    guard pending.add(1, ordering: .relaxed).newValue <= Self.maximumPending else {
      pending.subtract(1, ordering: .relaxed)
      let refusal = TokenRefusal(.unavailable, "\(Self.maximumPending) tokens are being verified; try again")
      report(refusal, address, attempt)
      return eventLoop.makeSucceededFuture(.failure(refusal))
    }
    // Unstructured, as an event loop waits for nobody. The task ends with the next read of the keys at the latest.
    return eventLoop.makeFutureWithTask {
      defer { self.pending.subtract(1, ordering: .relaxed) }
      do throws(TokenRefusal) { return .success(try await self.verify(token, digest)) } catch {
        var refusal = error
        refusal.user = (try? SignedToken(token))?.claims.texts[self.rules.subjectClaim]
        self.report(refusal, address, attempt)
        return .failure(refusal)
      }
    }
  }

  /// For a call that has neither a token nor a certificate.
  package func refuseAnonymous(from address: SocketAddress?, for attempt: LoginAttempt) -> TokenRefusal {
    let refusal = TokenRefusal(.missing, "send a token as \"authorization: Bearer\", or use a client certificate")
    report(refusal, address, attempt)
    return refusal
  }

  private func cached(_ digest: SHA256Digest) -> TokenLogin? {
    let generation = keys.generation
    return cache.withLock { $0.generation == generation ? $0.grants[digest] : nil }?.login(now: now())
  }

  private func verify(_ text: String, _ digest: SHA256Digest) async throws(TokenRefusal) -> TokenLogin {
    let token = try SignedToken(text)
    // The claims first, so that a token of another issuer does not wait for a key that will never come.
    let grant = try rules.check(token.claims, now: now())
    let (keys, generation) = try await keys.keys(including: token.keyID)
    try keys.verify(token)
    guard let login = grant.login(now: now()) else { throw TokenRefusal(.time, "the token has expired; get a new one") }
    verified.increment()
    cache.withLock { cache in
      guard generation >= cache.generation else { return }
      // Starting anew costs each caller one verification, and is simpler than an order of use.
      if generation > cache.generation || cache.grants.count >= Self.maximumCached {
        cache = Cache(generation: generation)
      }
      cache.grants[digest] = grant
    }
    return login
  }

  private func report(_ refusal: TokenRefusal, _ address: SocketAddress?, _ attempt: LoginAttempt) {
    refused[refusal.reason]?.increment()
    let place = [attempt.port.rawValue, attempt.listener]
    guard let leftOut = throttles.withLock({ $0[place, default: LogThrottle()].admit(at: .now()) }) else { return }
    var attempt = attempt
    attempt.user = refusal.user ?? attempt.user
    var metadata = attempt.metadata(peer: address)
    metadata["reason"] = "\(refusal)"
    metadata["left_out"] = "\(leftOut)"
    logger.notice("refused a token", metadata: metadata)
  }
}
