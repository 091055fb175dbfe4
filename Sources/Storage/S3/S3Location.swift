package import Archive
import Basics
import FoundationEssentials

/// A folder in a bucket, and the service that has it, by the settings of AWS's own tools.
package struct S3Location: Hashable, Sendable {
  package typealias Environment = @Sendable (String) -> String?

  /// An empty variable counts as none. Foundation parses all variables each time it is asked, and every request looks for credentials.
  package static let processEnvironment: Environment = { [variables = ProcessInfo.processInfo.environment] in
    variables[$0].flatMap { $0.isEmpty ? nil : $0 }
  }

  let region: String
  let endpoint: Endpoint
  let bucket: String
  /// The bucket's path at the endpoint: empty, or a slash and its name.
  let bucketPath: String
  /// Empty, or with a slash at its end.
  private(set) var prefix: String
  /// Nil: as the bucket is set up.
  let encryption: Encryption?

  package init(_ url: String, _ environment: @escaping Environment) throws(ArchiveError) {
    try self.init(url, settings: AWSSettings(environment))
  }

  init(_ url: String, settings: AWSSettings) throws(ArchiveError) {
    let parts = url.trimmingPrefix("s3://").split(separator: "/")
    guard url.hasPrefix("s3://"), let bucket = parts.first, bucket.utf8.allSatisfy(\.isUnreserved),
      !parts.contains(where: { $0 == "." || $0 == ".." || $0.last?.isWhitespace == true })
    else { throw ArchiveError("\"\(url)\" is not a valid archive; write s3://BUCKET or s3://BUCKET/FOLDER") }
    prefix = parts.dropFirst().map { $0 + "/" }.joined()
    region = try settings.region()
    encryption = try Encryption(settings.variable)
    let own = try settings.endpoint(of: "s3")
    let service: Endpoint =
      if let own { own } else { try .amazon(settings.usesFIPS() ? "s3-fips" : "s3", region: region) }
    let isInPath = try !AddressingStyle(settings).putsInHost(bucket, of: service, isCustom: own != nil)
    endpoint = isInPath ? service : try service.withSubdomain(bucket)
    (self.bucket, bucketPath) = (String(bucket), isInPath ? "/\(bucket)" : "")
  }

  /// Within the bucket, without reading the settings again.
  func moved(to url: String, _ environment: @escaping Environment) throws(ArchiveError) -> S3Location {
    let parts = url.trimmingPrefix("s3://").split(separator: "/")
    guard parts.first.map(String.init) == bucket else { return try S3Location(url, environment) }
    var moved = self
    moved.prefix = parts.dropFirst().map { $0 + "/" }.joined()
    return moved
  }
}
