import AsyncHTTPClient
import Basics
import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Telemetry

/// Speaks HTTP with a registry, and words its failures.
struct RegistryEndpoint: RegistryTransport {
  private static let timeouts: [HTTPClientError] = [
    .deadlineExceeded, .connectTimeout, .tlsHandshakeTimeout, .getConnectionFromPoolTimeout,
  ]

  /// The URL without a login, so that messages can show it.
  private let base: String
  private var headers: HTTPHeaders = [
    "user-agent": BuildVersion.userAgent, "accept": "application/vnd.schemaregistry.v1+json, application/json",
  ]
  private var configuration: HTTPClient.Configuration

  init(_ settings: RegistrySettings) throws {
    guard let url = HTTPURL(settings.url), url.query == nil else {
      throw SchemaError("the schema registry's URL must look like http://HOST:8081 or https://HOST/PATH")
    }
    guard url.usesTLS || (settings.caFile == nil && settings.certFile == nil) else {
      throw SchemaError("the schema registry has TLS files, so its URL must begin with https://")
    }
    let path = url.path.split(separator: "/").map { "/\($0)" }.joined()
    base = "\(url.usesTLS ? "https" : "http")://\(HostPort(host: url.host, port: url.port))\(path)"
    // A redirection could take the login to another host.
    configuration = HTTPClient.Configuration(tlsConfiguration: try Self.tls(settings), redirectConfiguration: .disallow)
    configuration.timeout.connect = TimeAmount(settings.timeout)
    configuration.connectionPool.retryConnectionEstablishment = false
    switch ProxyEnvironment({ getenv($0).map { String(cString: $0) } }).route(to: url) {
    case .direct: break
    case .through(let proxy):
      configuration.proxy = .server(
        host: proxy.host, port: proxy.port,
        authorization: proxy.login.map { .basic(username: $0.user, password: $0.password) })
    case .unknown(let variable):
      throw SchemaError("\(variable) must be http://HOST:PORT; correct it, or add the schema registry to NO_PROXY")
    }
    switch settings.login ?? url.login.map({ .basic(user: $0.user, password: $0.password) }) {
    case .basic(let user, let password):
      headers.add(
        name: "authorization", value: HTTPClient.Authorization.basic(username: user, password: password).headerValue)
    case .bearer(let token):
      // The HTTP client's own refusal would print the token.
      guard token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
        throw SchemaError("the schema registry's token must be ASCII without blanks or line ends")
      }
      headers.add(name: "authorization", value: "Bearer \(token)")
    case nil: break
    }
  }

  private static func tls(_ settings: RegistrySettings) throws -> TLSConfiguration {
    func read<Value>(_ path: String, _ what: String, _ parse: ([UInt8]) throws -> Value) throws -> Value {
      do { return try parse(Array(EditedText(decoding: SmallFile.read(path)).text.utf8)) } catch {
        throw SchemaError(error is FileError ? "\(error)" : "\(path): expected \(what) in PEM for the schema registry")
      }
    }
    var tls = TLSConfiguration.makeClientConfiguration()
    if let path = settings.caFile {
      tls.trustRoots = .certificates(try read(path, "certificates", NIOSSLCertificate.fromPEMBytes))
    }
    switch (settings.certFile, settings.keyFile) {
    case (nil, nil): break
    case (let certificate?, let key?):
      tls.certificateChain = try read(certificate, "a certificate", NIOSSLCertificate.fromPEMBytes).map {
        .certificate($0)
      }
      tls.privateKey = .privateKey(
        try read(key, "an unencrypted key") { try NIOSSLPrivateKey(bytes: $0, format: .pem) })
    default: throw SchemaError("a client certificate for the schema registry needs both its file and its key's file")
    }
    return tls
  }

  /// Runs requests under one timeout. Lookups are rare, so each has a client of its own and nothing stays open.
  func lookUp<Value: Sendable>(
    within timeout: Duration, _ body: @escaping @Sendable (inout RegistryLookup) async throws -> Value
  ) async -> Result<Value, RegistryFailure> {
    let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    // Shutting down waits for a connection attempt to time out, which a cancelled caller should not.
    defer { client.shutdown { _ in withExtendedLifetime(client) {} } }
    do {
      return try await withThrowingTaskGroup(of: Value.self) { tasks in
        defer { tasks.cancelAll() }
        tasks.addTask {
          var lookup = RegistryLookup { try await get($0, with: client) }
          return try await body(&lookup)
        }
        tasks.addTask {
          try await Task.sleep(for: timeout)
          throw HTTPClientError.deadlineExceeded
        }
        guard let value = try await tasks.next() else { throw CancellationError() }
        return .success(value)
      }
    } catch let error as HTTPClientError where Self.timeouts.contains(error) {
      let remedy = "check the URL, and that the registry is healthy"
      return .failure(failure("did not answer in time", detail: "\(timeout)", remedy))
    } catch {
      return .failure(failure(for: error))
    }
  }

  /// - Returns: nil if the registry has no such schema, subject or version.
  private func get(_ path: String, with client: HTTPClient) async throws -> ExactJSON? {
    var request = HTTPClientRequest(url: base + path)
    request.headers = headers
    let response = try await client.execute(request, deadline: .distantFuture)
    let body = try await response.body.collect(upTo: Limits.schemaBytes)
    let json = try? ExactJSON(parsing: Array(buffer: body))
    let status = "HTTP \(response.status.code)"
    switch response.status.code {
    case 200 where json != nil: return json
    // A registry has codes of its own, such as 40403. A plain 404 comes from a wrong path or another server.
    case 404 where json?["error_code"]?.int ?? 404 != 404: return nil
    case 401 where !headers.contains(name: "authorization"):
      throw failure("needs a login", detail: status, "give a user and password, or a token")
    case 401: throw failure("refused the login", detail: status, "check the user and password, or the token")
    case 403: throw failure("denied access", detail: status, "use a login that may read the subject", scope: .rights)
    case 422: throw SchemaError("the registry refused the request: \(json?["message"]?.string ?? status)")
    case 300..<400:
      throw failure(
        "redirects", detail: "to \(response.headers.first(name: "location")?.prefix(200) ?? "")", "use the final URL")
    // A registry answers so for one schema that it cannot parse, and still serves the others.
    case 500: throw failure("failed", detail: status, "see its log", scope: .schema)
    case 429, 501...: throw failure("is unavailable", detail: status, "see its log, or try again later")
    default: throw failure("gave an unexpected answer", detail: status, "check the URL's scheme, port and path")
    }
  }

  private func failure(for error: any Error) -> RegistryFailure {
    switch error {
    case let failure as RegistryFailure: return failure
    case is SchemaError: return RegistryFailure(schema: "\(error)")
    case is NIOTooManyBytesError:
      return RegistryFailure(schema: "the registry's answer has more than \(Limits.schemaBytes >> 20) MiB")
    case is NIOSSLExtraError:
      return failure("has a certificate for another name", "use a host name that its certificate has")
    case is NIOSSLError where "\(error)".contains("CERTIFICATE_VERIFY_FAILED"):
      return failure(
        "has a certificate that is not trusted", "give the CA file that signed it, and check that it has not expired")
    case is NIOSSLError, is BoringSSLError:
      return failure(
        "failed the TLS handshake", "check that it serves https, and whether it needs a client certificate")
    default:
      let cause = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
      let detail = (cause as? IOError).map { String(cString: strerror($0.errnoCode)) }
      let advice = base.hasPrefix("https") ? ", and whether it needs a client certificate" : ""
      return failure(
        "cannot be reached", detail: detail ?? (cause is NIOConnectionError ? "unknown host" : "\(cause)"),
        "check the URL and that the registry is running\(advice)")
    }
  }

  private func failure(
    _ what: String, detail: String? = nil, _ remedy: String, scope: RegistryFailure.Scope = .registry
  ) -> RegistryFailure {
    let message = SchemaError("the schema registry at \(base) \(what)\(detail.map { " (\($0))" } ?? ""); \(remedy)")
    return RegistryFailure(scope: scope, reason: "the registry \(what)", description: message.description)
  }
}
