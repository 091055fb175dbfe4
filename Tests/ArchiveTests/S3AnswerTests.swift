import NIOCore
import TestSupport
import Testing

@testable import Archive
@testable import S3

/// Tests the store's requests, and its handling of responses that moto never gives.
@Suite(.timeLimit(.minutes(5))) struct S3AnswerTests {
  private typealias Reply = StandIn.Reply

  private static let small = ByteBuffer(string: "abc")
  private static let large = ByteBuffer(repeating: 0, count: (8 << 20) + 1)

  /// Takes uploads, whole or in parts.
  private static func uploaded(_ request: StandIn.Request, confirmsEncryption: Bool = true) -> Reply {
    var reply = Reply.stored
    if request.method == "POST" { reply.body = "<R><UploadId>u</UploadId><ETag>e</ETag></R>" }
    if confirmsEncryption { reply.headers[Encryption.header] = request[Encryption.header] }
    return reply
  }

  @Test func `Every upload and every part has a signed checksum`() async throws {
    let s3 = try await StandIn { request, _ in Self.uploaded(request) }
    try await s3.withStore { store in
      try await store.put("a", Self.small)
      try await store.put("b", ByteBuffer())
      try await store.put("c", Self.large)
    }
    // The parts of one object are sent together.
    let puts = s3.requests.filter { $0.method == "PUT" }.sorted { $0.target < $1.target }
    let sums: [String?] = [
      "kAFQmDzST7DWlj99KOF/cg==", "1B2M2Y8AsgTpgAmY7PhCfg==", "lplbWNTL9qqpBBtPAMf2rg==", "k7iFrf4NoInN9jSQT9WfcQ==",
    ]
    #expect(puts.map { $0["content-md5"] } == sums)
    #expect(puts.map(\.body.readableBytes) == [3, 0, 8 << 20, 1])
    #expect(puts.allSatisfy { $0["authorization"]?.contains("content-md5;") == true })
  }

  @Test(arguments: [
    (StandIn.Reply.error(200, "InternalError"), "200 InternalError"),
    (StandIn.Reply(headers: ["etag": "a"], body: " <Error><Code>Quota</Code></Error>"), "200 Quota"),
    (StandIn.Reply(body: "<html>Please log in</html>"), "200, but not what S3 answers"),
  ])
  func `A status of 200 alone is no success`(reply: StandIn.Reply, expected: String) async throws {
    try await StandIn { _, _ in reply }.withStore { store in
      let problems = [
        await problem { try await store.put("a", Self.small) }, await problem { try await store.put("a", Self.large) },
        await problem { try await store.delete("a") }, await problem { _ = try await store.list("") },
        await problem { _ = try await store.get("a", 1..<1 + UInt64(reply.body.utf8.count)) },
      ]
      #expect(problems.allSatisfy { $0.contains(expected) }, "\(problems)")
    }
  }

  @Test func `An upload is repeated after an error behind 200`() async throws {
    let s3 = try await StandIn { _, before in before == 0 ? Reply.error(200, "InternalError") : Reply.stored }
    try await s3.withStore { try await $0.put("a", Self.small) }
    #expect(s3.requests.map(\.body) == [Self.small, Self.small])
  }

  @Test(arguments: [
    ("ThrottlingException", 2), ("RequestLimitExceeded", 2), ("PriorRequestNotComplete", 2),
    ("TokenRefreshRequired", 2), ("AccessDenied", 1),
  ])
  func `The code of an error says whether a request is repeated`(code: String, requests: Int) async throws {
    let s3 = try await StandIn { _, before in before == 0 ? Reply.error(400, code) : Reply(status: 204) }
    _ = await problem { try await s3.withStore { try await $0.delete("a") } }
    #expect(s3.requests.count == requests)
  }

  @Test func `A part of an object may look like an error, but must be the part that was asked for`() async throws {
    let s3 = try await StandIn { _, _ in
      Reply(status: 206, headers: ["content-range": "bytes 10-16/99"], body: "<Error>")
    }
    try await s3.withStore { store in
      let part = try await store.get("a", 10..<17)
      #expect(String(buffer: part) == "<Error>")
      let other = await problem { _ = try await store.get("a", 1..<8) }
      #expect(other.contains("not what S3 answers to a read"))
    }
  }

  @Test(arguments: [
    (StandIn.Reply(status: 204), true), (StandIn.Reply.error(404, "NoSuchKey"), true),
    (StandIn.Reply.error(404, "NoSuchBucket"), false), (StandIn.Reply(status: 404), false),
  ])
  func `An object that is gone counts as deleted, and a bucket that is gone does not`(
    reply: StandIn.Reply, succeeds: Bool
  ) async throws {
    let found = await problem { try await StandIn { _, _ in reply }.withStore { try await $0.delete("a") } }
    #expect(found.isEmpty == succeeds, "\(found)")
  }

  @Test func `A listing whose pages go round in a circle ends`() async throws {
    let s3 = try await StandIn { _, before in
      let next = "<IsTruncated>true</IsTruncated><NextContinuationToken>\(before % 2)</NextContinuationToken>"
      return Reply(body: "<ListBucketResult>\(next)</ListBucketResult>")
    }
    let found = await problem { try await s3.withStore { _ = try await $0.list("") } }
    #expect(found.contains("repeats the pages"))
  }

  @Test func `A part is sent while the one before it has no answer`() async throws {
    let s3 = try await StandIn { request, _ in request.target.contains("partNumber=1") ? nil : Self.uploaded(request) }
    try await s3.withStore { store in
      try await withThrowingTaskGroup { tasks in
        tasks.addTask { try await store.put("a", Self.large) }
        _ = try await eventually("the second part is sent") { s3.requests.first { $0.target.contains("partNumber=2") } }
        tasks.cancelAll()
      }
    }
  }

  @Test func `Objects and parts have a type that no store takes for text`() async throws {
    let s3 = try await StandIn { request, _ in Self.uploaded(request) }
    try await s3.withStore { store in
      try await store.put("a", Self.small)
      try await store.put("b", Self.large)
    }
    #expect(s3.requests.dropLast().map { $0["content-type"] } == Array(repeating: "application/x-proglog", count: 4))
  }

  @Test func `Encryption is asked for where an object begins`() async throws {
    let s3 = try await StandIn { request, _ in Self.uploaded(request) }
    try await s3.withStore(StandIn.keys.merging([Encryption.keyVariable: "alias/k"]) { $1 }) { store in
      try await store.put("a", Self.small)
      try await store.put("b", Self.large)
    }
    #expect(s3.requests.map { $0["x-amz-server-side-encryption"] } == ["aws:kms", "aws:kms", nil, nil, nil])
    #expect(
      s3.requests.map { $0["x-amz-server-side-encryption-aws-kms-key-id"] } == ["alias/k", "alias/k", nil, nil, nil])
  }

  @Test(arguments: [false, true])
  func `An upload fails if the service ignores the wish for encryption`(inParts: Bool) async throws {
    let s3 = try await StandIn { request, _ in Self.uploaded(request, confirmsEncryption: false) }
    let variables = StandIn.keys.merging([Encryption.variable: "AES256"]) { $1 }
    let found = await problem {
      try await s3.withStore(variables) { try await $0.put("a", inParts ? Self.large : Self.small) }
    }
    #expect(found.contains("did not confirm its encryption with AES256"))
  }

  @Test(arguments: [true, false])
  func `A store that hangs is given up after one silence, whether it reads the body or not`(reads: Bool) async throws {
    let s3 = try await StandIn(reads: reads) { _, _ in nil }
    let body = Self.large.getSlice(at: 0, length: 8 << 20) ?? ByteBuffer()
    let found = await problem { try await s3.withStore(silence: .seconds(1)) { try await $0.put("a", body) } }
    #expect(found.contains("no answer for 1 s"), "\(found)")
    #expect(s3.requests.count <= 1)
  }

  @Test func `Encryption that is confirmed for the parts alone counts`() async throws {
    let s3 = try await StandIn { request, _ in
      var reply = Self.uploaded(request, confirmsEncryption: false)
      if request.method == "PUT" { reply.headers[Encryption.header] = "AES256" }
      return reply
    }
    try await s3.withStore(StandIn.keys.merging([Encryption.variable: "AES256"]) { $1 }) {
      try await $0.put("a", Self.large)
    }
  }

  /// Else a slow upload would seem to be sent at once, and to hang from then on.
  @Test func `Only the bytes that the socket has taken count as progress`() async throws {
    let s3 = try await StandIn(reads: false) { _, _ in nil }
    let (transport, watchdog) = (HTTPTransport { _ in nil }, Watchdog(RetryPolicy(silence: .seconds(1))))
    let call = HTTPCall(
      method: "PUT", endpoint: try Endpoint(s3.url, from: ""), target: "/", headers: [:],
      body: ByteBuffer(repeating: 0, count: 64 << 20), maximumBytes: 0)
    let found = await problem { _ = try await transport.send(call, watchdog) }
    try await transport.shutDown()
    #expect(found.contains("no answer") && watchdog.movedBytes < 32 << 20, "\(found), \(watchdog.movedBytes)")
    withExtendedLifetime(s3) {}
  }

  @Test func `An answer that is too long is refused`() async throws {
    let s3 = try await StandIn { _, _ in Reply(body: String(repeating: " ", count: 5 << 20)) }
    let found = await problem { try await s3.withStore { _ = try await $0.list("") } }
    #expect(found.contains("the answer is longer than"), "\(found)")
  }

  @Test func `An answer that never ends is given up`() async throws {
    let s3 = try await StandIn { _, _ in Reply(trickles: true) }
    let found = await problem { try await s3.withStore(silence: .seconds(1)) { _ = try await $0.list("") } }
    // On a busy machine the server may fall silent too.
    #expect(found.contains("too slow") || found.contains("no answer"), "\(found)")
  }

  @Test func `A service that is slow to fail gets fewer attempts`() {
    let policy = RetryPolicy()
    #expect(policy.pause(afterAttempt: 7, waited: .seconds(1)) == .milliseconds(6400))
    #expect(policy.pause(afterAttempt: 8, waited: .zero) == nil)
    #expect(policy.pause(afterAttempt: 1, waited: .seconds(10)) != nil)
    #expect(policy.pause(afterAttempt: 2, waited: .seconds(20)) == nil)
    #expect(policy.limit(afterMoving: 8 << 20) == .seconds(60 + 512))
  }

  @Test func `HTTPS_PROXY is asked for the store, and its password is in no error`() async throws {
    let proxy = try await StandIn { _, _ in Reply(status: 403) }
    // A name of this machine that is not known as one, so that it goes through the proxy.
    let store = "store.localhost:\(proxy.port)"
    let variables = [
      "AWS_ENDPOINT_URL_S3": "https://\(store)", "HTTPS_PROXY": "http://me:s%40me@127.0.0.1:\(proxy.port)",
    ]
    let found = await problem {
      try await proxy.withStore(StandIn.keys.merging(variables) { $1 }) { _ = try await $0.list("") }
    }
    let first = try #require(proxy.requests.first)
    #expect([first.method, first.target, first["proxy-authorization"]] == ["CONNECT", store, "Basic bWU6c0BtZQ=="])
    #expect(first["user-agent"] == "proglog")
    #expect(found.contains("through the proxy 127.0.0.1") && !found.contains("s@me"), "\(found)")
  }
}
