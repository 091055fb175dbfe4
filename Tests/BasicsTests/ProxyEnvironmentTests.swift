import Testing

@testable import Basics

@Suite struct ProxyEnvironmentTests {
  private static let proxy = ProxyEnvironment.Route.through(ProxyServer(host: "p", port: 3_128))

  @Test(
    "the environment's proxy is the one that kubectl would take",
    arguments: [
      ([:], "https://h", .direct), (["HTTPS_PROXY": "http://p:3128"], "https://h", proxy),
      (["https_proxy": "p:3128"], "https://h", proxy),
      (["HTTPS_PROXY": "", "https_proxy": "p:3128"], "https://h", proxy),
      (["HTTPS_PROXY": "p:3128", "https_proxy": "other"], "https://h", proxy),
      (["HTTP_PROXY": "p:3128"], "https://h", .direct), (["HTTPS_PROXY": "p:3128"], "http://h", .direct),
      (["http_proxy": "p:3128"], "http://h", proxy),
      (["HTTPS_PROXY": "p:3128", "NO_PROXY": "h"], "https://h", .direct),
      (["HTTPS_PROXY": "p:3128", "no_proxy": "h"], "https://h", .direct),
      (["HTTPS_PROXY": "socks5://p"], "https://h", .unknown(variable: "HTTPS_PROXY")),
      (["https_proxy": "https://p"], "https://h", .unknown(variable: "https_proxy")),
      (["https_proxy": "https://p", "NO_PROXY": "*"], "https://h", .direct),
    ] as [([String: String], String, ProxyEnvironment.Route)])
  func environment(variables: [String: String], server: String, route: ProxyEnvironment.Route) throws {
    let found = ProxyEnvironment { variables[$0] }.route(to: try #require(HTTPURL(server)))
    #expect(found == route)
  }

  @Test(
    "NO_PROXY is read as Go reads it",
    arguments: [
      ("", "https://localhost", true), ("", "https://127.0.0.9", true), ("", "https://[::1]", true),
      ("", "https://10.0.0.1", false), ("*", "https://a.b", true), ("x, *", "https://a.b", true),
      ("b.c", "https://b.c", true), ("b.c", "https://a.B.c", true), ("b.c", "https://ab.c", false),
      (".b.c", "https://b.c", false), (".b.c", "https://a.b.c", true), ("*.b.c", "https://b.c", false),
      ("*.b.c", "https://a.b.c", true), ("x, B.C ", "https://b.c", true), ("b.c:443", "https://b.c", true),
      ("b.c:443", "https://b.c:6443", false), ("10.0.0.1", "https://10.0.0.1:6443", true),
      ("10.0.0.1:6443", "https://10.0.0.1:6443", true), ("10.0.0.1:443", "https://10.0.0.1:6443", false),
      ("10.96.0.0/12", "https://10.111.255.1", true), ("10.96.0.0/12", "https://10.112.0.1", false),
      ("0.0.0.0/0", "https://[fd00::1]", false), ("10.0.0.0/33", "https://10.0.0.1", false),
      ("fd00::/8", "https://[fd12::1]", true), ("fd00::/8", "https://[fe80::1]", false),
      ("fd00::1", "https://[fd00:0::1]:6443", true), ("[fd00::1]:443", "https://[fd00::1]", true),
      ("[fd00::1]:443", "https://[fd00::1]:6443", false), ("10.0.0.1", "https://[::ffff:10.0.0.1]", true),
      (",:443,", "https://a", false),
    ] as [(String, String, Bool)])
  func exceptions(list: String, server: String, isExcepted: Bool) throws {
    #expect(ProxyExceptions(list).contains(try #require(HTTPURL(server))) == isExcepted)
  }
}
