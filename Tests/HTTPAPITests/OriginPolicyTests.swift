import HTTPTypes
import Testing

@testable import HTTPAPI

@Suite struct OriginPolicyTests {
  struct Row {
    var origin: String?
    var host = "127.0.0.1:8080"
    var site: String?
    var method = HTTPRequest.Method.post
    var allowed: [String] = []
    var hasTLS = false
    var hasToken = false
    var isPermitted: Bool
  }

  static let rows = [
    Row(origin: nil, host: "log.example", isPermitted: true),
    Row(origin: "https://other.example", isPermitted: false),
    Row(origin: "https://other.example", method: .delete, hasTLS: true, isPermitted: false),
    Row(origin: "https://other.example", method: .get, isPermitted: true),
    Row(origin: "https://other.example", hasTLS: true, hasToken: true, isPermitted: true),
    Row(origin: "https://other.example", site: "cross-site", allowed: ["https://Other.example"], isPermitted: true),
    Row(origin: "https://other.example", allowed: ["*"], isPermitted: true),
    Row(origin: "null", isPermitted: false),
    Row(origin: "http://127.0.0.1:3000", site: "same-site", isPermitted: false),
    Row(origin: "http://127.0.0.1:8080", isPermitted: true),
    Row(origin: "http://[::1]:8080", host: "[::1]:8080", isPermitted: true),
    // The page's owner has made its name resolve to the node.
    Row(origin: "http://rebound.example:8080", host: "rebound.example:8080", isPermitted: false),
    Row(origin: "https://log.example", host: "log.example", hasTLS: true, isPermitted: true),
    // A proxy serves the page and the API under one name.
    Row(origin: "https://app.example", host: "log:8080", site: "same-origin", isPermitted: true),
  ]

  @Test(arguments: rows)
  func `Only programs and trusted pages may make changes`(row: Row) throws {
    var request = HTTPRequest(method: row.method, scheme: "http", authority: row.host, path: "/")
    request.headerFields[.origin] = row.origin
    request.headerFields[try #require(HTTPField.Name("sec-fetch-site" as String))] = row.site
    let policy = OriginPolicy(allowed: row.allowed, hasTLS: row.hasTLS)
    #expect(policy.permits(request, hasToken: row.hasToken) == row.isPermitted)
  }
}
