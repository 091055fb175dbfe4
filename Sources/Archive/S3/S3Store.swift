import AsyncHTTPClient
import Basics
import CommitLog
package import NIOCore
import NIOHTTP1
import NIOSSL
import Synchronization

/// A folder in Amazon S3, or in any service with its API.
package final class S3Store: ObjectStore {
  /// S3 takes up to 10,000 parts of at least 5 MiB.
  private static let partBytes: UInt64 = 8 << 20
  /// Of a listing of a thousand long keys, with room to spare.
  private static let answerBytes = 4 << 20
  /// With pauses that double from the first, a call gives up after about 10 seconds of them.
  private static let (attempts, firstPause) = (8, Duration.milliseconds(100))
  private static let silence = TimeAmount.seconds(30)
  private static let callTimeout = TimeAmount.minutes(5)
  /// Keys from STS last an hour, and no role can make that shorter.
  private static let renewal = Duration.seconds(1800)

  private struct Answer {
    var headers: HTTPHeaders
    var body: ByteBuffer
  }

  private struct Failure: Error {
    var why: String
    var mayPass: Bool
  }

  private let location: S3Location
  private let environment: S3Location.Environment
  private let client: HTTPClient
  private let session = Mutex<(credentials: Credentials, renewAt: ContinuousClock.Instant)?>(nil)

  private init(_ location: S3Location, _ environment: @escaping S3Location.Environment, _ client: HTTPClient) {
    (self.location, self.environment, self.client) = (location, environment, client)
  }

  package static func with<Result>(
    _ location: S3Location, environment: @escaping S3Location.Environment, _ body: (S3Store) async throws -> Result
  ) async throws -> Result {
    var tls = TLSConfiguration.makeClientConfiguration()
    let mounted = environment(CredentialSource.directoryVariable).map { "\($0)/ca.crt" }.flatMap {
      SmallFile.exists($0) ? $0 : nil
    }
    if let path = mounted ?? environment("AWS_CA_BUNDLE") { tls.additionalTrustRoots = [.file(path)] }
    // A signature is for one host.
    var settings = HTTPClient.Configuration(tlsConfiguration: tls, redirectConfiguration: .disallow)
    (settings.timeout.read, settings.timeout.write) = (silence, silence)
    settings.connectionPool.retryConnectionEstablishment = false
    settings.httpVersion = .http1Only
    let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: settings)
    let result: Swift.Result<Result, any Error>
    do { result = .success(try await body(S3Store(location, environment, client))) } catch { result = .failure(error) }
    try await client.shutdown()
    return try result.get()
  }

  // MARK: Objects

  package func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws {
    guard bytes > Self.partBytes else {
      try await send(S3Request(method: "PUT", path: path(key), body: read(0..<bytes)))
      return
    }
    let begun = try await send(S3Request(method: "POST", path: path(key), query: ["uploads": ""]))
    guard let upload = XMLText(begun.body)["UploadId"] else { throw unexpected("the start of an upload") }
    do {
      var parts = ""
      for (number, start) in zip(1..., stride(from: 0, to: bytes, by: Int(Self.partBytes))) {
        let body = try await read(start..<min(bytes, start + Self.partBytes))
        let answer = try await send(
          S3Request(method: "PUT", path: path(key), query: ["partNumber": "\(number)", "uploadId": upload], body: body))
        guard let tag = answer.headers.first(name: "etag") else { throw unexpected("a part of an upload") }
        parts += "<Part><PartNumber>\(number)</PartNumber><ETag>\(tag)</ETag></Part>"
      }
      let list = ByteBuffer(string: "<CompleteMultipartUpload>\(parts)</CompleteMultipartUpload>")
      let completed = try await send(
        S3Request(method: "POST", path: path(key), query: ["uploadId": upload], body: list))
      guard XMLText(completed.body)["ETag"] != nil else { throw unexpected("the end of an upload") }
    } catch {
      // Parts cost money until their upload ends.
      _ = try? await send(S3Request(method: "DELETE", path: path(key), query: ["uploadId": upload]))
      throw error
    }
  }

  package func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer {
    let request = S3Request(
      method: "GET", path: path(key), headers: ["range": "bytes=\(range.lowerBound)-\(range.upperBound - 1)"])
    let body = try await send(request, maximumBytes: max(range.count, Self.answerBytes)).body
    guard body.readableBytes == range.count else {
      throw ArchiveError(
        "\(key) gave \(body.readableBytes) bytes from \(range.lowerBound) on, instead of \(range.count)")
    }
    return body
  }

  package func list(_ prefix: String) async throws -> [String: UInt64] {
    var (sizes, query) = ([String: UInt64](), ["list-type": "2", "prefix": location.prefix + prefix])
    while true {
      let page = XMLText(try await send(S3Request(method: "GET", path: location.bucketPath + "/", query: query)).body)
      guard page.contains("</ListBucketResult>") else { throw unexpected("a listing") }
      for object in page.all("Contents") {
        guard let key = object["Key"], let size = object["Size"].flatMap({ UInt64($0) }) else {
          throw unexpected("a listing")
        }
        sizes[String(key.trimmingPrefix(location.prefix))] = size
      }
      guard page["IsTruncated"] == "true" else { return sizes }
      guard let token = page["NextContinuationToken"], query.updateValue(token, forKey: "continuation-token") != token
      else {
        throw unexpected("a listing")
      }
    }
  }

  package func delete(_ key: String) async throws { try await send(S3Request(method: "DELETE", path: path(key))) }

  private func path(_ key: String) -> String { "\(location.bucketPath)/\(location.prefix)\(key)" }

  private func unexpected(_ what: String) -> ArchiveError {
    ArchiveError("\(location.endpoint.origin) did not answer \(what) as S3 does: check the endpoint")
  }

  // MARK: Requests

  @discardableResult
  private func send(_ request: S3Request, maximumBytes: Int = answerBytes) async throws -> Answer {
    try await retrying(
      "\(request.method) \(location.endpoint.origin)\(request.method == "GET" ? request.path : path(""))"
    ) {
      let query = request.query.isEmpty ? "" : "?" + request.query.formEncoded
      var http = HTTPClientRequest(url: location.endpoint.origin + request.encodedPath + query)
      let headers = request.signedHeaders(
        host: location.endpoint.host, region: location.region, try await credentials(), at: .now)
      (http.method, http.headers) = (HTTPMethod(rawValue: request.method), HTTPHeaders(headers.map { ($0, $1) }))
      if request.body.readableBytes > 0 { http.body = .bytes(request.body) }
      return try await execute(http, maximumBytes: maximumBytes)
    }
  }

  private func retrying(_ what: String, _ call: () async throws -> Answer) async throws -> Answer {
    for attempt in 1... {
      do { return try await call() } catch let failure as Failure {
        guard failure.mayPass, attempt < Self.attempts else { throw ArchiveError("\(what): \(failure.why)") }
        try await Task.sleep(for: Self.firstPause * (1 << (attempt - 1)) * Double.random(in: 0.5...1))
      }
    }
    preconditionFailure("the attempts are bounded")
  }

  private func execute(_ request: HTTPClientRequest, maximumBytes: Int) async throws -> Answer {
    let (response, body): (HTTPClientResponse, ByteBuffer)
    do {
      response = try await client.execute(request, timeout: Self.callTimeout)
      body = try await response.body.collect(upTo: maximumBytes)
    } catch {
      try Task.checkCancellation()
      throw Failure(why: "\(error)", mayPass: !(error is NIOTooManyBytesError))
    }
    let status = response.status.code
    // Completing an upload is answered with 200 before it is done, so an error may still follow in the body.
    if 200..<300 ~= status, request.method != .POST || XMLText(body)["Code"] == nil {
      return Answer(headers: response.headers, body: body)
    }
    let (code, message) = (XMLText(body)["Code"], XMLText(body)["Message"])
    if code == "ExpiredToken" { session.withLock { $0 = nil } }
    var why = (["\(status)"] + [code, message].compactMap { $0.map { String($0.prefix(300)) } }).joined(separator: " ")
    if let region = response.headers.first(name: "x-amz-bucket-region"), region != location.region {
      why += "; set the region to \(region)"
    }
    let passing = [
      "InternalError", "SlowDown", "RequestTimeout", "IncompleteBody", "ExpiredToken", "IDPCommunicationError",
    ]
    throw Failure(why: why, mayPass: [408, 429, 500, 502, 503, 504].contains(status) || passing.contains(code ?? ""))
  }

  private func credentials() async throws -> Credentials {
    switch try CredentialSource(environment) {
    case .keys(let credentials): return credentials
    case .webIdentity(let role, let token):
      if let known = session.withLock({ $0 }), .now < known.renewAt { return known.credentials }
      let endpoint = try S3Location.Endpoint(
        environment("AWS_ENDPOINT_URL_STS") ?? environment("AWS_ENDPOINT_URL")
          ?? "https://sts.\(location.region).amazonaws.com")
      let form = [
        "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role, "WebIdentityToken": token,
        "RoleSessionName": environment("AWS_ROLE_SESSION_NAME") ?? "proglog",
      ]
      var request = HTTPClientRequest(url: endpoint.origin + "/")
      (request.method, request.headers) = (.POST, ["content-type": "application/x-www-form-urlencoded"])
      request.body = .bytes(ByteBuffer(string: form.formEncoded))
      let answer = XMLText(
        try await retrying("assuming \(role)") { try await execute(request, maximumBytes: Self.answerBytes) }.body)
      guard let id = answer["AccessKeyId"], let secret = answer["SecretAccessKey"] else {
        throw ArchiveError("\(endpoint.origin) gave no keys for \(role)")
      }
      let credentials = Credentials(id: id, secret: secret, token: answer["SessionToken"])
      session.withLock { $0 = (credentials, .now + Self.renewal) }
      return credentials
    }
  }
}
