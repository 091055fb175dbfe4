import Basics
import FoundationEssentials

/// A folder in a bucket, and the service that has it, by the variables of AWS's own tools.
package struct S3Location: Hashable, Sendable {
  package typealias Environment = @Sendable (String) -> String?

  /// An empty variable counts as none.
  package static let processEnvironment: Environment = {
    ProcessInfo.processInfo.environment[$0].flatMap { $0.isEmpty ? nil : $0 }
  }

  /// `https://HOST[:PORT]`, and the part of it that is signed.
  struct Endpoint: Hashable {
    var origin: String
    var host: String

    init(_ text: String) throws(ArchiveError) {
      guard let url = HTTPURL(text), url.path.count <= 1, url.query == nil, url.login == nil else {
        throw ArchiveError("\"\(text)\" is not a valid endpoint; write https://HOST or http://HOST:PORT")
      }
      let name = url.host.contains(":") ? "[\(url.host)]" : url.host
      host = url.port == (url.usesTLS ? 443 : 80) ? name : "\(name):\(url.port)"
      origin = "\(url.usesTLS ? "https" : "http")://\(host)"
    }
  }

  let region: String
  let endpoint: Endpoint
  /// Of the bucket at the endpoint: empty, or a slash and its name.
  let bucketPath: String
  /// Empty, or with a slash at its end.
  let prefix: String

  package init(_ url: String, _ environment: Environment) throws(ArchiveError) {
    let parts = url.trimmingPrefix("s3://").split(separator: "/")
    guard url.hasPrefix("s3://"), let bucket = parts.first, bucket.utf8.allSatisfy(\.isUnreserved),
      !parts.contains(where: { $0 == "." || $0 == ".." || $0.last?.isWhitespace == true })
    else { throw ArchiveError("\"\(url)\" is not a valid archive; write s3://BUCKET or s3://BUCKET/FOLDER") }
    prefix = parts.dropFirst().map { $0 + "/" }.joined()
    region = environment("AWS_REGION") ?? environment("AWS_DEFAULT_REGION") ?? "us-east-1"
    guard region.utf8.allSatisfy(\.isUnreserved) else {
      throw ArchiveError("AWS_REGION: \"\(region)\" is not a valid region")
    }
    let own = environment("AWS_ENDPOINT_URL_S3") ?? environment("AWS_ENDPOINT_URL")
    // Amazon's certificates do not cover a bucket with a dot as a host, and other services seldom have such hosts at all.
    let isInPath = own != nil || bucket.contains(".")
    endpoint = try Endpoint(own ?? "https://\(isInPath ? "" : bucket + ".")s3.\(region).amazonaws.com")
    bucketPath = isInPath ? "/\(bucket)" : ""
  }
}
