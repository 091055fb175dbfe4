package import Archive
import LogFormat
package import NIOCore
import NIOHTTP1
import ReplicatedState
import Synchronization

/// A folder in Amazon S3, or in any service with its API.
///
/// No call counts as done by its status alone: each also needs what only S3's answer to it has.
package final class S3Store: ObjectStore {
  /// S3 takes up to 10,000 parts of at least 5 MiB.
  private static let partBytes: UInt64 = 8 << 20
  /// Parts of one upload at a time. They hide the store's latency, and take 32 MiB of memory.
  private static let partWidth = 4
  /// The default size limit of a response: more than enough for a listing of a thousand long keys.
  private static let answerBytes = 4 << 20
  /// Joining the parts of an upload "could take several minutes", says Amazon.
  private static let completionTime = Duration.seconds(600)
  /// For the abort of a failed upload, which delays the report of that failure.
  private static let abortTimeout = Duration.seconds(5)
  /// After these errors, temporary credentials are fetched again.
  private static let refusals: Set = ["ExpiredToken", "InvalidToken", "TokenRefreshRequired", "InvalidAccessKeyId"]

  private let location: S3Location
  private let environment: S3Location.Environment
  private let policy: RetryPolicy
  private let transport: HTTPTransport
  private let cache: CredentialCache

  private init(
    _ location: S3Location, _ environment: @escaping S3Location.Environment, _ policy: RetryPolicy,
    _ now: @escaping @Sendable () -> Timestamp
  ) {
    (self.location, self.environment, self.policy) = (location, environment, policy)
    (transport, cache) = (HTTPTransport(environment), CredentialCache(now: now))
  }

  private init(_ location: S3Location, beside other: S3Store) {
    (self.location, environment, policy) = (location, other.environment, other.policy)
    (transport, cache) = (other.transport, other.cache)
  }

  package func store(at url: String) throws -> any ObjectStore {
    S3Store(try location.moved(to: url, environment), beside: self)
  }

  package static func with<Result>(
    _ location: S3Location, environment: @escaping S3Location.Environment, _ body: (S3Store) async throws -> Result
  ) async throws -> Result {
    try await with(location, environment: environment, policy: RetryPolicy(), now: { .now }, body)
  }

  /// - Parameter now: the clock by which credentials expire.
  static func with<Result>(
    _ location: S3Location, environment: @escaping S3Location.Environment, policy: RetryPolicy,
    now: @escaping @Sendable () -> Timestamp, _ body: (S3Store) async throws -> Result
  ) async throws -> Result {
    let store = S3Store(location, environment, policy, now)
    let result: Swift.Result<Result, any Error>
    do { result = .success(try await body(store)) } catch { result = .failure(error) }
    try await store.transport.shutDown()
    return try result.get()
  }

  /// Call it before the first request.
  package func track(in connections: OpenConnections) { transport.connections.withLock { $0 = connections } }

  // MARK: Objects

  package func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws {
    // Without a type, or with application/octet-stream, SeaweedFS compresses what looks like text. It then decompresses 8 MiB for
    // each range that is read, which is twenty times slower.
    let type = ["content-type": "application/x-proglog"]
    let headers = type.merging(location.encryption?.headers ?? [:]) { $1 }
    guard bytes > Self.partBytes else {
      let request = S3Request(method: "PUT", path: path(key), headers: headers, body: try await read(0..<bytes))
      let answer = try await send(request.withChecksum, "an upload") { $0.headers.contains(name: "etag") ? $0 : nil }
      return try requireEncryption(of: key, in: [answer])
    }
    let start = S3Request(method: "POST", path: path(key), query: ["uploads": ""], headers: headers)
    let (begun, upload) = try await send(start, "the start of an upload") { answer in
      XMLText(answer.body)["UploadId"].map { (answer, $0) }
    }
    // Amazon confirms encryption in each answer, SeaweedFS only for the parts.
    var answers = [begun]
    do {
      let uploaded = try await putParts(of: key, bytes: bytes, upload: upload, headers: type, read: read)
      answers.append(uploaded[0].answer)
      let parts = uploaded.map { "<Part><PartNumber>\($0.number)</PartNumber><ETag>\($0.tag)</ETag></Part>" }.joined()
      let list = ByteBuffer(string: "<CompleteMultipartUpload>\(parts)</CompleteMultipartUpload>")
      var longer = policy
      longer.workingTime = Self.completionTime
      let completed = try await send(
        S3Request(method: "POST", path: path(key), query: ["uploadId": upload], body: list), "the end of an upload",
        policy: longer
      ) { XMLText($0.body)["ETag"] == nil ? nil : $0 }
      answers.append(completed)
    } catch {
      // Parts cost money until their upload ends.
      var shorter = policy
      (shorter.silence, shorter.attempts) = (min(policy.silence, Self.abortTimeout), 2)
      let abort = S3Request(method: "DELETE", path: path(key), query: ["uploadId": upload])
      _ = try? await send(abort, "an abort", policy: shorter) { $0 }
      throw error
    }
    try requireEncryption(of: key, in: answers)
  }

  private struct UploadedPart: Sendable {
    let number: Int
    let tag: String
    let answer: HTTPAnswer
  }

  /// - Returns: the parts in their order.
  private func putParts(
    of key: String, bytes: UInt64, upload: String, headers: [String: String],
    read: (Range<UInt64>) async throws -> ByteBuffer
  ) async throws -> [UploadedPart] {
    try await withThrowingTaskGroup(of: UploadedPart.self) { tasks in
      var parts: [UploadedPart] = []
      for (number, start) in zip(1..., stride(from: 0, to: bytes, by: Int(Self.partBytes))) {
        if number > Self.partWidth, let done = try await tasks.next() { parts.append(done) }
        let request = S3Request(
          method: "PUT", path: path(key), query: ["partNumber": "\(number)", "uploadId": upload], headers: headers,
          body: try await read(start..<min(bytes, start + Self.partBytes)))
        tasks.addTask {
          try await self.send(request.withChecksum, "a part of an upload") { answer in
            answer.headers.first(name: "etag").map { UploadedPart(number: number, tag: $0, answer: answer) }
          }
        }
      }
      while let done = try await tasks.next() { parts.append(done) }
      return parts.sorted { $0.number < $1.number }
    }
  }

  package func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer {
    guard !range.isEmpty else { return ByteBuffer() }
    let request = S3Request(
      method: "GET", path: path(key), headers: ["range": "bytes=\(range.lowerBound)-\(range.upperBound - 1)"])
    let body = try await send(request, "a read", maximumBytes: max(range.count, Self.answerBytes)) { answer in
      // Without the header, it is the whole object.
      let given = answer.headers.first(name: "content-range") ?? "bytes 0-"
      return given.drop { !$0.isNumber }.hasPrefix("\(range.lowerBound)-") ? answer.body : nil
    }
    guard body.readableBytes == range.count else {
      throw ArchiveError(
        "\(key) gave \(body.readableBytes) bytes from \(range.lowerBound) on, instead of \(range.count)")
    }
    return body
  }

  /// Within the service where it can, and otherwise through this process.
  package func copy(_ sourceKey: String, from source: any ObjectStore, to key: String, bytes: UInt64) async throws {
    if let origin = (source as? S3Store)?.location {
      var request = S3Request(method: "PUT", path: path(key), headers: location.encryption?.headers ?? [:])
      request.headers["x-amz-copy-source"] =
        S3Request(method: "GET", path: "/\(origin.bucket)/\(origin.prefix)\(sourceKey)").encodedPath
      var longer = policy
      (longer.workingTime, longer.attempts) = (Self.completionTime, 2)
      let answer = try? await send(request, "a copy", policy: longer) { XMLText($0.body)["ETag"] == nil ? nil : $0 }
      if let answer, (try? requireEncryption(of: key, in: [answer])) != nil { return }
      try Task.checkCancellation()
    }
    try await copyByDownload(sourceKey, from: source, to: key, bytes: bytes)
  }

  package func list(_ prefix: String) async throws -> [String: UInt64] {
    var (sizes, query) = ([String: UInt64](), ["list-type": "2", "prefix": location.prefix + prefix])
    var tokens = Set<String>()
    while true {
      let page = try await send(S3Request(method: "GET", path: location.bucketPath + "/", query: query), "a listing") {
        ListingPage(XMLText($0.body), folder: location.prefix)
      }
      for object in page.objects { sizes[object.key] = object.bytes }
      guard let token = page.next else { return sizes }
      guard tokens.insert(token).inserted else {
        throw ArchiveError("\(location.endpoint.origin) repeats the pages of a listing: check the endpoint")
      }
      query["continuation-token"] = token
    }
  }

  package func delete(_ key: String) async throws {
    // Google has an error for an object that is gone, which a retry meets if the first answer was lost.
    _ = try await send(S3Request(method: "DELETE", path: path(key)), "a deletion", accepting: "NoSuchKey") {
      $0.isFailure || $0.body.readableBytesView.allSatisfy { $0 <= UInt8(ascii: " ") } ? $0 : nil
    }
  }

  private func path(_ key: String) -> String { "\(location.bucketPath)/\(location.prefix)\(key)" }

  /// A service that does not know the header ignores it.
  private func requireEncryption(of key: String, in answers: [HTTPAnswer]) throws {
    guard let method = location.encryption?.method,
      !answers.contains(where: { $0.headers.first(name: Encryption.header) == method })
    else { return }
    throw ArchiveError(
      "\(location.endpoint.origin) has stored \(key), but did not confirm its encryption with \(method): set up encryption "
        + "in the service, or unset \(Encryption.variable) and \(Encryption.keyVariable)")
  }

  // MARK: Requests

  /// - Parameters:
  ///   - purpose: of the request, for errors.
  ///   - accepted: the code of an error that is no failure.
  ///   - read: gives nil for an answer that is not S3's. That is tried again, for it may have been cut off.
  private func send<Result>(
    _ request: S3Request, _ purpose: String, policy: RetryPolicy? = nil, maximumBytes: Int = answerBytes,
    accepting accepted: String? = nil, read: (HTTPAnswer) -> Result?
  ) async throws -> Result {
    // The key of an upload differs each time, and the same problem should read the same.
    let what = "\(request.method) \(location.endpoint.origin)\(request.method == "GET" ? request.path : path(""))"
    let target = request.encodedPath + (request.query.isEmpty ? "" : "?" + request.query.formEncoded)
    return try await (policy ?? self.policy).retrying(what) { watchdog in
      let credentials = try await credentials()
      let headers = request.signedHeaders(host: location.endpoint.host, region: location.region, credentials, at: .now)
      let call = HTTPCall(
        method: request.method, endpoint: location.endpoint, target: target, headers: headers, body: request.body,
        maximumBytes: maximumBytes)
      let answer = try await transport.send(call, watchdog)
      let code = answer.errorCode
      if let code, Self.refusals.contains(code) { await cache.forget(credentials) }
      if code == nil || code != accepted {
        let region = answer.headers.first(name: "x-amz-bucket-region") ?? location.region
        _ = try answer.successful(
          hiding: credentials.token, advice: region == location.region ? "" : "; set the region to \(region.asQuoted)")
      }
      guard let result = read(answer) else {
        throw AttemptFailure(
          description: "\(answer.status), but not what S3 answers to \(purpose): check the endpoint", mayPass: true)
      }
      return result
    }
  }

  private func credentials() async throws -> Credentials {
    switch try CredentialSource(AWSSettings(environment), for: location) {
    case .keys(let credentials): credentials
    case .issuer(let issuer):
      try await cache.credentials(of: issuer) { try await issuer.fetch(by: self.transport, policy: self.policy) }
    }
  }
}
