import GRPCCore
import Testing

@testable import ProgLogClient

@Suite struct BearerTokenTests {
  /// The `authorization` that a call gets.
  private static func header(_ token: BearerToken) async throws -> String? {
    let context = ClientContext(
      descriptor: MethodDescriptor(fullyQualifiedService: "a.B", method: "C"), remotePeer: "", localPeer: "")
    let response: StreamingClientResponse<Int> = try await BearerToken.Interceptor(token: token).intercept(
      request: StreamingClientRequest<Int> { _ in }, context: context
    ) { request, _ in StreamingClientResponse(error: RPCError(code: .unknown, message: "", metadata: request.metadata))
    }
    guard case .failure(let echo) = response.accepted else { return nil }
    return echo.metadata[stringValues: "authorization"].first { _ in true }
  }

  @Test(arguments: [
    ("a.b.c", "a.b.c"), ("\u{FEFF} a.b.c\r\n", "a.b.c"), ("", nil), ("Bearer a.b.c", nil), ("\"a.b.c\"", nil),
    ("a\0", nil),
  ])
  func `A file holds one token, with any line end`(text: String, token: String?) {
    #expect(BearerToken.token(in: Array(text.utf8)) == token)
  }

  @Test func `A closure's token is sent, and its failure is the call's`() async throws {
    #expect(try await Self.header(BearerToken { "a.b.c\n" }) == "Bearer a.b.c")
    let error = await #expect(throws: RPCError.self) {
      try await Self.header(BearerToken { throw CancellationError() })
    }
    #expect(error?.code == .unauthenticated)
  }

  @Test func `A missing file is reported before any call`() throws {
    var files = TLSFiles()
    files.token = .file("/nowhere/token")
    #expect(throws: ProgLogError.invalidTLS(file: "/nowhere/token", reason: "there is no such token file")) {
      try ClientSecurity.tls(files).material()
    }
  }
}
