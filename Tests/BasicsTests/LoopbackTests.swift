import Basics
import Testing

@Suite struct LoopbackTests {
  @Test(arguments: [
    ("127.0.0.1", true), ("127.8.9.10", true), ("::1", true), ("localhost", true), ("127.example.com", false),
    ("0.0.0.0", false), ("::", false), ("10.0.0.127", false),
  ])
  func `A host is loopback by its address, not by how its name begins`(host: String, isLoopback: Bool) {
    #expect(HostPort(host: host, port: 1).isLoopback == isLoopback)
  }
}
