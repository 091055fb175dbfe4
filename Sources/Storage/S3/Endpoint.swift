import Archive
import Basics

/// `https://HOST[:PORT]`: where a service is.
struct Endpoint: Hashable {
  /// The partitions of AWS that have a domain of their own, by the start of their regions' names (botocore's partitions.json).
  private static let partitions = [
    "cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu", "us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov",
    "eu-isoe-": "cloud.adc-e.uk", "us-isof-": "csp.hci.ic.gov",
  ]
  private static let usualDomain = "amazonaws.com"

  let origin: String
  /// The part of the origin that is signed.
  let host: String
  /// Other hosts in Amazon's domains, such as load balancers, belong to its customers.
  let isAmazonS3: Bool

  /// - Parameter setting: where the text is from, for the error.
  init(_ text: String, from setting: String) throws(ArchiveError) {
    guard let url = HTTPURL(text), url.path.count <= 1, url.query == nil, url.login == nil else {
      let shown = text.contains("@") ? "a URL with a login" : "\"\(text)\""
      throw ArchiveError("\(setting): \(shown) is not a valid endpoint; write https://HOST or http://HOST:PORT")
    }
    self.init(url)
  }

  /// Without the path of the URL.
  init(_ url: HTTPURL) {
    let name = url.host.contains(":") ? "[\(url.host)]" : url.host
    host = url.port == (url.usesTLS ? 443 : 80) ? name : "\(name):\(url.port)"
    origin = "\(url.usesTLS ? "https" : "http")://\(host)"
    let lowercased = url.host.lowercased()
    let labels = lowercased.split(separator: ".")
    isAmazonS3 =
      ([Self.usualDomain] + Array(Self.partitions.values)).contains { lowercased.hasSuffix("." + $0) }
      && labels.contains { $0 == "s3" || $0.hasPrefix("s3-") } && !labels.contains("elb")
  }

  var isIPAddress: Bool { host.hasPrefix("[") || host.allSatisfy { $0.isNumber || $0 == "." || $0 == ":" } }

  func withSubdomain(_ name: some StringProtocol) throws(ArchiveError) -> Endpoint {
    try Endpoint("\(origin.dropLast(host.count))\(name).\(host)", from: "the bucket and the endpoint")
  }

  /// Amazon's own for a service in a region.
  static func amazon(_ service: String, region: String) throws(ArchiveError) -> Endpoint {
    guard !region.contains(".") else {
      throw ArchiveError("\"\(region)\" is not a region of AWS; correct AWS_REGION, or set AWS_ENDPOINT_URL")
    }
    let domain = partitions.first { region.hasPrefix($0.key) }?.value ?? usualDomain
    return try Endpoint("https://\(service).\(region).\(domain)", from: "the bucket and the region")
  }
}
