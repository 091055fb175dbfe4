import Archive
import Basics
import Crypto
import FoundationEssentials
import LogFormat
import NIOCore

/// A request to S3 or STS, as signature version 4 sees it.
struct S3Request {
  var method: String
  var path: String
  var query: [String: String] = [:]
  /// With names in lower case.
  var headers: [String: String] = [:]
  var body = ByteBuffer()

  var encodedPath: String {
    path.split(separator: "/", omittingEmptySubsequences: false).map(\.percentEncoded).joined(separator: "/")
  }

  /// A bucket with Object Lock takes no upload without a checksum. Unlike the newer ones, every service knows this header.
  var withChecksum: S3Request {
    var request = self
    let digest = body.withUnsafeReadableBytes { Insecure.MD5.hash(data: $0) }
    request.headers["content-md5"] = Data(digest).base64EncodedString()
    return request
  }

  /// The headers to send. The hash of the body is among them, so the service refuses a body that was changed or cut short.
  func signedHeaders(
    host: String, region: String, service: String = "s3", _ credentials: Credentials, at time: Timestamp
  ) -> [String: String] {
    let (stamp, bodyHash) = (
      time.rfc3339.filter { $0 != "-" && $0 != ":" }, body.withUnsafeReadableBytes { SHA256.hash(data: $0).hexadecimal }
    )
    var headers = headers.merging(["host": host, "x-amz-date": stamp, "x-amz-content-sha256": bodyHash]) { $1 }
    headers["x-amz-security-token"] = credentials.token
    let sorted = headers.sorted { $0.key < $1.key }
    let names = sorted.map(\.key).joined(separator: ";")
    let canonical = [method, encodedPath, query.formEncoded, sorted.map { "\($0):\($1)\n" }.joined(), names, bodyHash]
    let scope = [String(stamp.prefix(8)), region, service, "aws4_request"]
    let text = [
      "AWS4-HMAC-SHA256", stamp, scope.joined(separator: "/"),
      SHA256.hash(data: Array(canonical.joined(separator: "\n").utf8)).hexadecimal,
    ].joined(separator: "\n")
    let signature = (scope + [text]).reduce(Array("AWS4\(credentials.secret)".utf8)) { key, part in
      Array(HMAC<SHA256>.authenticationCode(for: Array(part.utf8), using: SymmetricKey(data: key)))
    }
    headers["authorization"] =
      "AWS4-HMAC-SHA256 Credential=\(credentials.id)/\(scope.joined(separator: "/")), SignedHeaders=\(names), Signature=\(signature.hexadecimal)"
    return headers
  }
}

extension [String: String] {
  var formEncoded: String {
    sorted { $0.key < $1.key }.map { "\($0.percentEncoded)=\($1.percentEncoded)" }.joined(separator: "&")
  }
}
