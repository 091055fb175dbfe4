import Archive
import Basics
import FoundationEssentials
import LogFormat
import NIOCore
import NIOPosix
import ReplicatedState
import Subprocesses

/// A service or a program that gives temporary credentials.
enum CredentialIssuer: Hashable, Sendable {
  /// STS, which exchanges a token for keys.
  case webIdentity(Endpoint, role: String, tokenFile: String, session: String)
  /// STS, which exchanges the credentials of `source` for those of a role.
  indirect case role(AssumedRole, source: CredentialSource)
  case process(String, arguments: [String])
  /// `target` is the path and the query. The file goes before the token.
  case container(Endpoint, target: String, tokenFile: String?, token: String?)
  /// The metadata service of EC2, in its version 2.
  case instance(Endpoint)
}

extension CredentialIssuer {
  /// Keys and their token take a few KiB.
  private static let answerBytes = 64 << 10
  /// A program may have to ask a cloud, but nobody sits there to type.
  private static let processPolicy = RetryPolicy(silence: .seconds(60))
  /// The agent is on this machine, but may have to ask AWS first.
  private static let containerPolicy = RetryPolicy(silence: .seconds(10), attempts: 3)
  /// Outside of EC2 nothing answers, and somebody waits to be told that there are no credentials.
  private static let instancePolicy = RetryPolicy(silence: .seconds(2), attempts: 3)
  /// The lifetime of a session with the metadata service. A session serves two requests.
  private static let instanceSessionSeconds = 60

  /// - Parameter policy: for STS.
  func fetch(by transport: HTTPTransport, policy: RetryPolicy) async throws -> IssuedCredentials {
    switch self {
    case .webIdentity(let endpoint, let role, let tokenFile, let session):
      let token = try Self.token(in: tokenFile, of: "the web identity")
      let form = [
        "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role, "WebIdentityToken": token,
        "RoleSessionName": session,
      ]
      let call = HTTPCall(
        method: "POST", endpoint: endpoint, target: "/", headers: ["content-type": "application/x-www-form-urlencoded"],
        body: ByteBuffer(string: form.formEncoded), maximumBytes: Self.answerBytes)
      let answer = try await policy.retrying("assuming \(role) at \(endpoint.origin)") { watchdog in
        try await transport.send(call, watchdog).successful(hiding: token)
      }
      return try IssuedCredentials(xml: XMLText(answer.body), from: "\(endpoint.origin), for \(role),")

    case .role(let role, let source):
      // The source's credentials are not kept: they are needed once for each renewal.
      let signer: Credentials =
        switch source {
        case .keys(let keys): keys
        case .issuer(let issuer): try await issuer.fetch(by: transport, policy: policy).credentials
        }
      let answer = try await policy.retrying("assuming \(role.arn) at \(role.endpoint.origin)") { watchdog in
        let call = role.call(signedBy: signer, at: .now, maximumBytes: Self.answerBytes)
        return try await transport.send(call, watchdog).successful(hiding: signer.token)
      }
      return try IssuedCredentials(xml: XMLText(answer.body), from: "\(role.endpoint.origin), for \(role.arn),")

    case .process(let program, let arguments):
      // Without the arguments, which may be secret.
      let name = "credential_process \(program)"
      let output: [UInt8]
      do {
        output = try await Watchdog(Self.processPolicy).watch {
          try await Subprocess.output(of: program, arguments, environment: ProcessInfo.processInfo.environment) {
            try await NIOThreadPool.singleton.runIfActive($0)
          }
        }
      } catch {
        try Task.checkCancellation()
        throw ArchiveError("\(name): \(error)")
      }
      return try IssuedCredentials(json: ByteBuffer(bytes: output), version: 1, from: name)

    case .container(let endpoint, let target, let tokenFile, let given):
      let name = "the container's credential endpoint \(endpoint.origin)"
      let text = try tokenFile.map { try Self.token(in: $0, of: name) } ?? given
      let token = try Credentials.checked(text, as: "the token for \(name)")
      var headers = ["accept": "application/json"]
      headers["authorization"] = token
      let call = HTTPCall(
        method: "GET", endpoint: endpoint, target: target, headers: headers, maximumBytes: Self.answerBytes)
      let answer = try await Self.containerPolicy.retrying(name) { watchdog in
        try await transport.send(call, watchdog).successful(hiding: token)
      }
      return try IssuedCredentials(json: answer.body, from: name)

    case .instance(let endpoint):
      do { return try await Self.fetch(fromInstance: endpoint, by: transport) } catch let error as ArchiveError {
        throw ArchiveError(
          "there are no credentials for the archive in variables or a profile, and none from EC2: \(error). Set "
            + "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the instance a role and, for containers, a hop limit of 2"
        )
      }
    }
  }

  private static func fetch(
    fromInstance endpoint: Endpoint, by transport: HTTPTransport
  ) async throws -> IssuedCredentials {
    func ask(_ method: String, _ path: String, _ headers: [String: String]) async throws -> ByteBuffer {
      let call = HTTPCall(
        method: method, endpoint: endpoint, target: path, headers: headers, maximumBytes: answerBytes,
        mayUseProxy: false)
      return try await instancePolicy.retrying("\(method) \(endpoint.origin)\(path)") { watchdog in
        try await transport.send(call, watchdog).successful().body
      }
    }
    let session = try await ask(
      "PUT", "/latest/api/token", ["x-aws-ec2-metadata-token-ttl-seconds": "\(instanceSessionSeconds)"])
    var headers: [String: String] = [:]
    headers["x-aws-ec2-metadata-token"] = try Credentials.checked(
      String(buffer: session), as: "the token of \(endpoint.origin)")
    let roles = "/latest/meta-data/iam/security-credentials/"
    let role = String(buffer: try await ask("GET", roles, headers)).trimmed
    guard !role.isEmpty, role.utf8.allSatisfy({ $0.isUnreserved || "+=,@".utf8.contains($0) }) else {
      throw ArchiveError("\(endpoint.origin) did not name a role")
    }
    return try IssuedCredentials(json: try await ask("GET", roles + role, headers), from: endpoint.origin)
  }

  /// Read for each call: the kubelet replaces the file before its token expires.
  private static func token(in path: String, of owner: String) throws -> String {
    guard let token = try AWSSettings.textOnDisk(path)?.trimmed, !token.isEmpty else {
      throw ArchiveError("the token file \(path) of \(owner) is missing or empty; check its path and its mount")
    }
    return token
  }
}
