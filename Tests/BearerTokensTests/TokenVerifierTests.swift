import Authorization
import Foundation
import Logging
import NIOCore
import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import BearerTokens

@Suite struct TokenVerifierTests {
  /// A verifier, with the issuer's JWKS and the clock in the test's hands.
  private final class World: Sendable {
    /// nil: the issuer is down.
    let published: Mutex<[UInt8]?>
    let now = Mutex(TestIssuer.now)
    let reads = Atomic(0)

    init(_ published: [UInt8]?) { self.published = Mutex(published) }

    func run(
      subjectClaim: String = "sub", pause: Duration = .milliseconds(1), refresh: Duration = .seconds(3600),
      _ body: (TokenVerifier) async throws -> Void
    ) async throws {
      let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
      let keys = IssuerKeys(name: "test", refreshInterval: refresh, pause: pause, logger: logger) {
        () async throws(KeysError) in
        self.reads.add(1, ordering: .relaxed)
        guard let json = self.published.withLock({ $0 }) else { throw KeysError(description: "down") }
        return json
      }
      let rules = TokenRules(
        issuer: "https://idp", audience: "log", subjectClaim: subjectClaim, clockSkew: .seconds(30))
      try await withThrowingTaskGroup { tasks in
        tasks.addTask { await keys.run() }
        defer { tasks.cancelAll() }
        try await body(TokenVerifier(rules: rules, keys: keys, logger: logger) { self.now.withLock { $0 } })
      }
    }
  }

  @Test(arguments: ["RS256", "RS512", "PS256", "ES256", "ES384", "ES512", "EdDSA", "Ed25519"])
  func `A signature counts for its own claims only, and makes a client`(algorithm: String) async throws {
    let issuer = try TestIssuer(algorithm)
    try await World(TestIssuer.set(issuer.key())).run { verifier async throws in
      let (own, other) = (try issuer.token(), try issuer.token(["sub": #""root""#]))
      let login = try await verifier.result(own).get()
      #expect(login.identity == Identity(subject: Subject("ann"), profile: .client))
      #expect(login.lifetime == .seconds(90))
      let mixed = other.split(separator: ".").prefix(2) + own.split(separator: ".").suffix(1)
      #expect(try await verifier.refusal(mixed.joined(separator: ".")) == .signature)
    }
  }

  private static let claims: [([String: String], TokenRefusal.Reason?)] = [
    (["aud": #"["other","log"]"#], nil), (["aud": #"["other"]"#], .audience), (["aud": #""logs""#], .audience),
    (["aud": ""], .audience), (["aud": "1"], .malformed), (["iss": #""https://idp/""#], .issuer),
    (["iss": ""], .issuer),
    (["exp": ""], .time), (["exp": "null"], .time), (["exp": #""1800000060""#], .malformed),
    (["exp": "1799999970.5"], nil), (["exp": "1799999970"], .time), (["exp": "1e300"], nil), (["exp": "-1e300"], .time),
    (["nbf": "1800000030"], nil), (["nbf": "1800000031"], .time), (["sub": ""], .subject), (["sub": #""""#], .subject),
    (["sub": "7"], .subject), (["sub": #""a\nb""#], .subject), (["roles": #"{"a":[1,null]}"#], nil),
    (["padding": "\"\(String(repeating: "x", count: 9300))\""], .malformed),
  ]

  @Test(arguments: claims)
  func `Claims are checked`(claims: [String: String], expected: TokenRefusal.Reason?) async throws {
    let issuer = try TestIssuer()
    try await World(TestIssuer.set(issuer.key())).run { verifier async throws in
      #expect(try await verifier.refusal(issuer.token(claims)) == expected)
    }
  }

  private static let headers: [([String: String], TokenRefusal.Reason?)] = [
    (["alg": #""none""#], .algorithm), (["alg": #""HS256""#], .algorithm), (["alg": #""ES384""#], .algorithm),
    (["alg": ""], .malformed), (["crit": #"["b64"]"#], .malformed), (["kid": #""b""#], .unknownKey), (["kid": ""], nil),
  ]

  @Test(arguments: headers)
  func `Headers are checked`(header: [String: String], expected: TokenRefusal.Reason?) async throws {
    let issuer = try TestIssuer()
    try await World(TestIssuer.set(issuer.key())).run { verifier async throws in
      #expect(try await verifier.refusal(issuer.token(header: header)) == expected)
    }
  }

  @Test func `Another claim can name the user`() async throws {
    let issuer = try TestIssuer()
    try await World(TestIssuer.set(issuer.key())).run(subjectClaim: "azp") { verifier async throws in
      let login = try await verifier.result(issuer.token(["azp": #""till""#])).get()
      #expect(login.identity.subject.text == "till")
      #expect(try await verifier.refusal(issuer.token()) == .subject)
    }
  }

  @Test func `A token that was verified is answered at once, until it expires`() async throws {
    let issuer = try TestIssuer()
    let (world, token) = (World(TestIssuer.set(issuer.key())), try issuer.token())
    try await world.run { verifier async throws in
      let loop = MultiThreadedEventLoopGroup.singleton.any()
      @Sendable func isAnsweredAtOnce() -> Bool {
        var isAnswered = false
        verifier.verify(token, from: nil, for: LoginAttempt(.rpc), on: loop).assumeIsolated().whenComplete { _ in
          isAnswered = true
        }
        return isAnswered
      }
      #expect(try await !loop.submit(isAnsweredAtOnce).get())
      #expect(try await verifier.refusal(token) == nil)
      #expect(try await loop.submit(isAnsweredAtOnce).get())
      world.now.withLock { $0 += 90 }
      #expect(try await verifier.refusal(token) == .time)
    }
  }

  @Test func `A new key is fetched for its first token, and a dropped one ends cached tokens`() async throws {
    let (old, new) = (try TestIssuer(id: "old"), try TestIssuer(id: "new"))
    let (world, token) = (World(TestIssuer.set(old.key())), try old.token())
    try await world.run { verifier async throws in
      #expect(try await verifier.refusal(token) == nil)
      world.published.withLock { $0 = TestIssuer.set(new.key()) }
      #expect(try await verifier.refusal(new.token()) == nil)
      #expect(try await verifier.refusal(token) == .unknownKey)
    }
  }

  @Test func `Keys are read periodically`() async throws {
    let issuer = try TestIssuer()
    let (world, token) = (World(TestIssuer.set(issuer.key())), try issuer.token())
    try await world.run(refresh: .milliseconds(5)) { verifier async throws in
      #expect(try await verifier.refusal(token) == nil)
      world.published.withLock { $0 = TestIssuer.set() }
      try await eventually("the key is gone") { try await verifier.refusal(token) == .unknownKey ? () : nil }
    }
  }

  @Test(arguments: [nil, Array("<html>".utf8)])
  func `While the issuer fails, known keys stay, and unknown ones are to be tried again`(answer: [UInt8]?) async throws
  {
    let (known, new) = (try TestIssuer(id: "known"), try TestIssuer(id: "new"))
    let world = World(TestIssuer.set(known.key()))
    try await world.run { verifier async throws in
      #expect(try await verifier.refusal(known.token()) == nil)
      world.published.withLock { $0 = answer }
      #expect(try await verifier.refusal(new.token()) == .unavailable)
      #expect(try await verifier.refusal(known.token(["jti": "2"])) == nil)
    }
  }

  @Test func `Unknown keys cause no read before the pause is over, and only so many callers wait`() async throws {
    let issuer = try TestIssuer()
    let (world, loop) = (World(TestIssuer.set(issuer.key())), MultiThreadedEventLoopGroup.singleton.any())
    let (results, arrival) = AsyncStream.makeStream(of: TokenRefusal.Reason?.self)
    var arrived = results.makeAsyncIterator()
    try await world.run(pause: .seconds(3600)) { verifier async throws in
      #expect(try await verifier.refusal(issuer.token()) == nil)
      for number in 0...IssuerKeys.maximumWaiting {
        verifier.verify(
          try issuer.token(header: ["kid": "\"\(number)\""]), from: nil, for: LoginAttempt(.rpc), on: loop
        )
        .whenSuccess { arrival.yield($0.refusal) }
      }
      let first = await arrived.next(isolation: #isolation)
      #expect(first == .unavailable)
      #expect(world.reads.load(ordering: .relaxed) == 1)
    }
    // A node that stops leaves nobody waiting.
    for _ in 0..<IssuerKeys.maximumWaiting { #expect(await arrived.next(isolation: #isolation) == .unavailable) }
  }

  @Test func `Keys that cannot be used are named, and do not spoil the others`() async throws {
    let (good, short) = (try TestIssuer(id: "good"), try TestIssuer("RS256", id: "short", bits: 1024))
    let keys = await SigningKeys(
      try KeySet(
        TestIssuer.set(
          #"{"kty":"oct","kid":"secret","k":"AA"}"#, "3", good.key(["use": #""enc""#]), good.key(["d": #""AA""#]),
          good.key(["x": #""AA""#]), good.key(["alg": #""RS256""#]), short.key(), good.key())))
    #expect(keys.count == 1 && keys.ignored.count == 6)
    #expect(keys.ignored.contains(#"key "short" is invalid, or has fewer than 2048 bits"#))
    try keys.verify(SignedToken(good.token()))
  }

  @Test(arguments: [
    (#"["verify"]"#, true), (#"["sign","verify"]"#, true), (#"["encrypt"]"#, false), (#"["sign"]"#, false),
    ("[]", false), (#""verify""#, false),
  ])
  func `A key that lists its operations must list verifying`(operations: String, isUsed: Bool) async throws {
    let issuer = try TestIssuer()
    let keys = await SigningKeys(try KeySet(TestIssuer.set(issuer.key(["key_ops": operations]))))
    let token = try SignedToken(issuer.token())
    #expect(((try? keys.verify(token)) != nil) == isUsed)
    #expect(keys.ignored.isEmpty == isUsed)
  }

  @Test(arguments: ["EdDSA", "Ed25519"], ["EdDSA", "Ed25519"])
  func `A key that names an algorithm is for that one only`(ofKey: String, ofToken: String) async throws {
    let issuer = try TestIssuer(ofToken)
    try await World(TestIssuer.set(issuer.key(["alg": "\"\(ofKey)\""]))).run { verifier async throws in
      let expected: TokenRefusal.Reason? = ofKey == ofToken ? nil : .algorithm
      #expect(try await verifier.refusal(issuer.token()) == expected)
    }
  }

  @Test(arguments: [("Bearer a.b", "a.b"), ("bEARER  a", "a"), ("Bearer", ""), ("Basic a", nil), ("Bearera", nil)])
  func `The scheme of a header is found in any case`(header: String, token: String?) {
    #expect(TokenVerifier.token(inHeader: header) == token)
  }
}

extension TokenVerifier {
  fileprivate func result(_ token: String) async throws -> Result<TokenLogin, TokenRefusal> {
    try await verify(token, from: nil, for: LoginAttempt(.rpc), on: MultiThreadedEventLoopGroup.singleton.any()).get()
  }

  /// nil: it is accepted.
  fileprivate func refusal(_ token: String) async throws -> TokenRefusal.Reason? { try await result(token).refusal }
}

extension Result<TokenLogin, TokenRefusal> {
  fileprivate var refusal: TokenRefusal.Reason? { if case .failure(let refusal) = self { refusal.reason } else { nil } }
}
