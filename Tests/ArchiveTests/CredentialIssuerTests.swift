import Foundation
import LogFormat
import NIOCore
import ReplicatedState
import Synchronization
import TestSupport
import Testing

@testable import Archive
@testable import S3

/// Temporary credentials, from stand-ins on loopback that the variables name.
@Suite(.timeLimit(.minutes(5))) struct CredentialIssuerTests {
  private typealias Reply = StandIn.Reply

  /// In seconds since 1970.
  private final class Clock: Sendable {
    private let seconds = Mutex<Int64>(0)

    var now: Timestamp { Timestamp(microseconds: seconds.withLock { $0 } * 1_000_000) }

    func set(_ time: Int64) { seconds.withLock { $0 = time } }
  }

  private static func json(_ id: String, expiration: String = "2999-01-01T00:00:00Z") -> String {
    #"{"Version":1,"AccessKeyId":"\#(id)","SecretAccessKey":"sesame","Token":"t","Expiration":"\#(expiration)"}"#
  }

  private func store() async throws -> StandIn { try await StandIn { _, _ in Reply(status: 204) } }

  /// The IDs of the keys that have signed its requests.
  private func signers(_ store: StandIn) -> [String] {
    store.requests.map { String(($0["authorization"] ?? "").drop { $0 != "=" }.dropFirst().prefix { $0 != "/" }) }
  }

  private func identity(at sts: StandIn, in directory: TemporaryDirectory) throws -> [String: String] {
    try "the.jwt\n".write(toFile: directory.file("token"), atomically: false, encoding: .utf8)
    return [
      "AWS_ENDPOINT_URL_STS": sts.url, "AWS_ROLE_ARN": "r", "AWS_WEB_IDENTITY_TOKEN_FILE": directory.file("token"),
    ]
  }

  @Test func `Keys from STS are renewed before their Expiration, and used until then while STS fails`() async throws {
    let (s3, directory, clock) = (try await store(), try TemporaryDirectory(), Clock())
    let sts = try await StandIn { _, before in
      guard before < 2 else { return Reply.error(403, "AccessDenied", message: "bad\ntoken the.jwt") }
      let expiry = clock.now.advanced(by: .seconds(900)).rfc3339
      return Reply(
        body:
          "<R><AccessKeyId>k\(before)</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>\(expiry)</Expiration></R>"
      )
    }
    let now: @Sendable () -> Timestamp = { clock.now }
    try await s3.withStore(identity(at: sts, in: directory), now: now) { store in
      for time: Int64 in [0, 449, 450, 900, 901] {
        clock.set(time)
        try await store.delete("a")
      }
      #expect(signers(s3) == ["k0", "k0", "k1", "k1", "k1"])
      #expect(sts.requests.count == 3)
      clock.set(1350)
      let found = await problem { try await store.delete("a") }
      #expect(found.hasSuffix("403 AccessDenied bad token [hidden]"), "\(found)")
    }
    #expect(sts.requests.allSatisfy { String(buffer: $0.body).hasSuffix("WebIdentityToken=the.jwt") })
    withExtendedLifetime(directory) {}
  }

  @Test func `Each role of a chain is asked for with the keys before it, and only the last signs for S3`() async throws
  {
    let directory = try TemporaryDirectory()
    let s3 = try await store()
    let sts = try await StandIn { _, before in
      guard before > 0 else { return Reply.error(400, "ThrottlingException") }
      let keys = "<AccessKeyId>k\(before)</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
      return Reply(body: "<R>\(keys)<SessionToken>t\(before)</SessionToken></R>")
    }
    let config = """
      [default]
      role_arn = last
      source_profile = middle
      role_session_name = n
      external_id = e
      duration_seconds = 900
      [profile middle]
      role_arn = first
      source_profile = user
      [profile user]
      aws_access_key_id = user
      aws_secret_access_key = s
      """
    try config.write(toFile: directory.file("config"), atomically: false, encoding: .utf8)
    try await s3.withStore(["AWS_CONFIG_FILE": directory.file("config"), "AWS_ENDPOINT_URL_STS": sts.url]) { store in
      for _ in 0..<2 { try await store.delete("a") }
    }
    #expect(signers(sts) == ["user", "user", "k1"])
    #expect(signers(s3) == ["k2", "k2"])
    let last = try #require(sts.requests.last)
    #expect(last["x-amz-security-token"] == "t1")
    #expect(
      String(buffer: last.body)
        == "Action=AssumeRole&DurationSeconds=900&ExternalId=e&RoleArn=last&RoleSessionName=n&Version=2011-06-15")
    #expect((sts.requests + s3.requests).allSatisfy { $0["user-agent"] == "proglog" })
    withExtendedLifetime(directory) {}
  }

  @Test(arguments: ["ExpiredToken", "TokenRefreshRequired"])
  func `A container's role is fetched once for all, and again with the newest token when it is refused`(
    code: String
  )
    async throws
  {
    let directory = try TemporaryDirectory()
    let s3 = try await StandIn { _, before in before == 8 ? Reply.error(400, code) : Reply(status: 204) }
    let agent = try await StandIn { _, before in Reply(body: Self.json("k\(before)")) }
    let variables = [
      "AWS_CONTAINER_CREDENTIALS_FULL_URI": agent.url + "/v1/credentials?a=b",
      "AWS_CONTAINER_AUTHORIZATION_TOKEN": "no",
      "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": directory.file("token"),
    ]
    try "first\n".write(toFile: directory.file("token"), atomically: false, encoding: .utf8)
    try await s3.withStore(variables) { store in
      try await withThrowingTaskGroup(of: Void.self) { group in
        for _ in 0..<8 { group.addTask { try await store.delete("a") } }
        try await group.waitForAll()
      }
      try "second".write(toFile: directory.file("token"), atomically: false, encoding: .utf8)
      try await store.delete("a")
    }
    #expect(agent.requests.map { $0["authorization"] } == ["first", "second"])
    #expect(agent.requests.first?.target == "/v1/credentials?a=b")
    #expect(signers(s3) == Array(repeating: "k0", count: 9) + ["k1"])
    #expect(s3.requests.last?["x-amz-security-token"] == "t")
    withExtendedLifetime(directory) {}
  }

  @Test(arguments: [true, false])
  func `An instance's role is fetched within a session`(hasRole: Bool) async throws {
    let s3 = try await store()
    let metadata = try await StandIn { request, _ in
      if request.method == "PUT", request.target == "/latest/api/token" {
        return request["x-aws-ec2-metadata-token-ttl-seconds"] == nil ? Reply(status: 400) : Reply(body: "session")
      }
      guard request["x-aws-ec2-metadata-token"] == "session" else { return Reply(status: 401) }
      switch request.target {
      case "/latest/meta-data/iam/security-credentials/" where hasRole: return Reply(body: "a+role")
      case "/latest/meta-data/iam/security-credentials/a+role": return Reply(body: Self.json("instance"))
      default: return Reply(status: 404)
      }
    }
    let variables = ["AWS_EC2_METADATA_SERVICE_ENDPOINT": metadata.url, "AWS_EC2_METADATA_DISABLED": "false"]
    let found = await problem { try await s3.withStore(variables) { try await $0.delete("a") } }
    #expect(hasRole ? found.isEmpty : found.contains("give the instance a role"), "\(found)")
    #expect(signers(s3) == (hasRole ? ["instance"] : []))
    withExtendedLifetime(metadata) {}
  }

  @Test(
    arguments: [
      (#"echo '{"Version":1,"AccessKeyId":"'$1'","SecretAccessKey":"sesame","SessionToken":"t"}'"#, nil),
      ("exit 3", "exited with 3"), ("echo sesame", "7 bytes that are not credentials"),
      (#"echo '{"AccessKeyId":"a","SecretAccessKey":"sesame"}'"#, "without \"Version\": 1"),
      (#"echo '{"Version":1,"SecretAccessKey":"sesame"}'"#, "gave no AccessKeyId"),
      (
        #"echo '{"Version":1,"AccessKeyId":"a","SecretAccessKey":"sesame","Expiration":"soon"}'"#,
        "\"soon\", not a time"
      ),
    ] as [(String, String?)])
  func `A program gives credentials, and no error shows its output or its arguments`(
    script: String, expected: String?
  ) async throws {
    let (s3, directory) = (try await store(), try TemporaryDirectory())
    try script.write(toFile: directory.file("a script"), atomically: false, encoding: .utf8)
    try "[default]\ncredential_process = /bin/sh \"\(directory.file("a script"))\" argument"
      .write(toFile: directory.file("config"), atomically: false, encoding: .utf8)
    let found = await problem {
      try await s3.withStore(["AWS_CONFIG_FILE": directory.file("config")]) { try await $0.delete("a") }
    }
    #expect(expected.map { found.contains($0) } ?? found.isEmpty, "\(found)")
    #expect(!found.contains("sesame") && !found.contains("argument"))
    #expect(signers(s3) == (expected == nil ? ["argument"] : []))
    withExtendedLifetime(directory) {}
  }

  @Test(arguments: [
    "1970-01-01T01:00:00Z", "1970-01-01T01:00:00.000Z", "1970-01-01T01:00:00+00:00", "1970-01-01T03:00:00.000000+02:00",
  ])
  func `An expiry is read in the forms that issuers write`(text: String) throws {
    let issued = try IssuedCredentials(json: ByteBuffer(string: Self.json("a", expiration: text)), from: "")
    #expect(issued.expiry == Timestamp(microseconds: 3_600_000_000))
  }

  @Test(arguments: [(nil, 1800), (43_200, 1800), (900, 450), (-60, 5)] as [(Int64?, Int64)])
  func `Keys are renewed halfway, but neither seldom nor all the time`(expiry: Int64?, renewal: Int64) {
    let issued = IssuedCredentials(
      credentials: Credentials(id: "a", secret: "s"), expiry: expiry.map { Timestamp(microseconds: $0 * 1_000_000) })
    #expect(CredentialLease(issued, at: Timestamp(microseconds: 0)).renewal.microseconds == renewal * 1_000_000)
  }
}
