import NIOCore
import NIOEmbedded
import NIOHTTP2
import Testing

@testable import RPCServer

/// Tests the work that a connection does for all of its calls together, in memory: the whole pipeline without a socket.
@Suite("The calls of one turn")
struct ConnectionTurnTests {
  private static let calls = 41

  @Test("the answers within a read are written 32 at a time, and HTTP/2 is done with them by its end")
  func read() throws {
    let connection = try EmbeddedConnection()
    connection.beginRead(Self.requests("/t/Echo"))
    #expect(connection.handler.calls.isEmpty)
    var writes = try connection.writes()
    #expect(writes.count == 1)
    connection.endRead()
    writes += try connection.writes()
    let expected = [32, Self.calls - 32].map { Array(repeating: "0", count: $0) }
    #expect(try writes.map { try connection.statuses([$0]) } == expected)
    #expect(connection.handler.calls.isEmpty)
    try connection.close()
  }

  @Test("those that come later are one write")
  func later() throws {
    let connection = try EmbeddedConnection()
    connection.beginRead(Self.requests("/t/Wait"))
    connection.endRead()
    #expect(connection.waiting.count == Self.calls)
    // The first read widens the connection's window.
    _ = try connection.writes()
    for call in connection.waiting { call.respond(ByteBuffer(string: "done")) }
    #expect(connection.handler.calls.isEmpty)
    #expect(try connection.writes().isEmpty)
    connection.eventLoop.run()
    try expectAllAnswered(by: connection)
    try connection.close()
  }

  @Test("a close takes along what is held")
  func close() throws {
    let connection = try EmbeddedConnection()
    connection.beginRead(Self.requests("/t/Wait"))
    connection.endRead()
    for call in connection.waiting { call.respond(ByteBuffer()) }
    connection.handler.terminate()
    connection.eventLoop.run()
    #expect(try connection.statuses(connection.writes()) == Array(repeating: "0", count: Self.calls))
  }

  @Test("each call ends at its own deadline, whichever came first")
  func deadlines() throws {
    let connection = try EmbeddedConnection()
    var bytes = ByteBuffer()
    for (index, timeout) in ["3S", "1S", "2S", "1S", "4S"].enumerated() {
      Self.write("/t/Wait", stream: 2 * index + 1, to: &bytes, fields: RawConnection.literal("grpc-timeout", timeout))
    }
    Self.write("/t/Wait", stream: 11, to: &bytes)
    connection.beginRead(bytes)
    connection.endRead()
    // Over before its deadline.
    connection.waiting[4].respond(ByteBuffer())
    var ended: [[String]] = []
    for _ in 0..<5 {
      ended.append(try connection.statuses(connection.writes()))
      connection.eventLoop.advanceTime(by: .seconds(1))
    }
    #expect(ended == [[], ["0", "4", "4"], ["4"], ["4"], []])
    #expect(connection.handler.calls.count == 1)
    try connection.close()
  }

  @Test("a connection without calls is drained, one with a call is not")
  func idle() throws {
    var configuration = RPCServer.Configuration.defaults
    (configuration.connection.maximumIdleTime, configuration.keepalive.pingInterval) = (.seconds(60), nil)
    let (idle, busy) = (try EmbeddedConnection(configuration), try EmbeddedConnection(configuration))
    for (connection, path) in [(idle, "/t/Echo"), (busy, "/t/Wait")] {
      connection.beginRead(Self.requests(path))
      connection.endRead()
    }
    func goAways(of connection: EmbeddedConnection, inMinutes minutes: Int) throws -> [Int] {
      try (0..<minutes).map { _ in
        connection.eventLoop.advanceTime(by: .seconds(60))
        let received = Received()
        for bytes in try connection.writes() { received.append(bytes) }
        return received.frames.count { $0.kind == .goAway }
      }
    }
    #expect(try goAways(of: idle, inMinutes: 3) == [0, 1, 1])
    #expect(try goAways(of: busy, inMinutes: 3) == [0, 0, 0])
    for call in busy.waiting { call.respond(ByteBuffer()) }
    #expect(try goAways(of: busy, inMinutes: 2) == [1, 1])
    try idle.close()
    try busy.close()
  }

  /// In one write.
  private func expectAllAnswered(by connection: EmbeddedConnection) throws {
    #expect(connection.handler.calls.isEmpty)
    let writes = try connection.writes()
    #expect(writes.count == 1)
    #expect(try connection.statuses(writes) == Array(repeating: "0", count: Self.calls))
  }

  private static func requests(_ path: String) -> ByteBuffer {
    var bytes = ByteBuffer()
    for index in 0..<calls { write(path, stream: 2 * index + 1, to: &bytes) }
    return bytes
  }

  private static func write(_ path: String, stream: Int, to bytes: inout ByteBuffer, fields: [UInt8] = []) {
    bytes.writeFrame(.headers, flags: 4, stream: UInt32(stream), RawConnection.headerBlock(path) + fields)
    bytes.writeFrame(.data, flags: 1, stream: UInt32(stream), [0, 0, 0, 0, 1, 7])
  }
}
