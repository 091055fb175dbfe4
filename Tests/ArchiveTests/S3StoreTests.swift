import Foundation
import NIOCore
import TestSupport
import Testing

@testable import Archive
@testable import S3

@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct S3StoreTests {
  private func withStore(_ variables: [String: String], _ body: (S3Store) async throws -> Void) async throws {
    let variables = StandIn.isolation.merging(variables) { $1 }
    try await S3Store.with(S3Location("s3://backups/a b&é") { variables[$0] }, environment: { variables[$0] }, body)
  }

  @Test func `An object in parts gets through a faulty service, with keys from a web identity`() async throws {
    let (s3, directory) = (try await S3Server(isFaulty: true), try TemporaryDirectory())
    try "token".write(toFile: directory.file("token"), atomically: false, encoding: .utf8)
    let variables = [
      "AWS_ENDPOINT_URL": s3.endpoint, "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/archive",
      "AWS_WEB_IDENTITY_TOKEN_FILE": directory.file("token"),
    ]
    var content = ByteBuffer()
    for part in 0..<9 as Range<UInt8> { content.writeRepeatingByte(part, count: 1 << 20) }
    try await withStore(variables) { store in
      try await store.put("large", content)
      let isSame = try await store.get("large", 0..<9 << 20) == content
      #expect(isSame)
      try await eventually("it is listed") { try await store.list("l") == ["large": 9 << 20] ? () : nil }
      try await store.delete("large")
      #expect(try await store.list("").isEmpty)
    }
    #expect(s3.requests.contains("PUT partNumber uploadId 503"))
    try await withStore(s3.environment.merging(["AWS_SECRET_ACCESS_KEY": "wrong"]) { $1 }) { store in
      let error = await #expect(throws: ArchiveError.self) { try await store.list("") }
      #expect(error?.description.contains("403 SignatureDoesNotMatch") == true)
    }
    withExtendedLifetime((s3, directory)) {}
  }
}
