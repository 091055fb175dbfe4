import Basics
import Testing

@Suite struct HTTPURLTests {
  @Test(
    "a URL is taken apart",
    arguments: [
      ("http://127.0.0.1:4319", "plain 127.0.0.1 4319 "), ("HTTPS://c.example/a%20b/", "tls c.example 443 /a%20b/"),
      ("http://[::1]", "plain ::1 80 "), ("http://[::1]:9/x", "plain ::1 9 /x"), ("http://c:/", "plain c 80 /"),
      ("http://xn--bcher-kva.example", "plain xn--bcher-kva.example 80 "),
      ("http://my_store:9000", "plain my_store 9000 "),
      ("http://u:p@c/bücher", "plain c 80 /b%C3%BCcher"),
    ])
  func parts(text: String, expected: String) throws {
    let url = try #require(HTTPURL(text))
    #expect("\(url.usesTLS ? "tls" : "plain") \(url.host) \(url.port) \(url.path)" == expected)
  }

  @Test("the login is decoded and the query is not")
  func loginAndQuery() throws {
    let url = try #require(HTTPURL("http://ann:a%40b@c/p?k=a%2Cb"))
    #expect(url.login?.user == "ann" && url.login?.password == "a@b" && url.query == "k=a%2Cb")
  }

  @Test(
    "what names no server is refused, and never replaced by a default",
    arguments: [
      "", "collector", "collector:4318", "ftp://c", "http://", "http://:80", "http://c:0", "http://c:65536",
      "http://c:99999999999999999999", "http://c:x", "http://a%0Ab", "http://a b", "http://bücher.example",
    ])
  func refused(text: String) { #expect(HTTPURL(text) == nil) }
}
