import HTTPTypes
import NIOCore
import NIOEmbedded
import NIOHTTPTypes
import Testing

@testable import HTTPAPI

@Suite("HTTP: connections of clients that stall")
struct ClientPaceHandlerTests {
  @Test("a body that stops coming closes its connection; one that comes, a long answer and silence do not")
  func bodies() throws {
    let channel = EmbeddedChannel(handler: ClientPaceHandler(interval: .seconds(30)))
    try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    let head = HTTPRequestPart.head(HTTPRequest(method: .post, scheme: "http", authority: "logd", path: "/"))
    try channel.writeInbound(head)
    for _ in 0..<5 {
      channel.embeddedEventLoop.advanceTime(by: .seconds(30))
      #expect(channel.isActive)
      try channel.writeInbound(HTTPRequestPart.body(ByteBuffer(repeating: 0, count: ClientPace.minimumBytes)))
    }
    try channel.writeInbound(HTTPRequestPart.end(nil))
    channel.embeddedEventLoop.advanceTime(by: .minutes(10))
    #expect(channel.isActive)
    try channel.writeInbound(head)
    channel.embeddedEventLoop.advanceTime(by: .seconds(30))
    #expect(channel.isActive)
    channel.embeddedEventLoop.advanceTime(by: .seconds(30))
    #expect(!channel.isActive)
  }

  @Test("a stream that is not taken closes its connection, though it has no end; one that is taken does not")
  func streams() throws {
    /// The channel counts what is buffered in bytes.
    struct Encoder: MessageToByteEncoder {
      func encode(data: HTTPResponsePart, out: inout ByteBuffer) { out.writeString("part") }
    }
    let channel = EmbeddedChannel(handlers: [
      MessageToByteHandler(Encoder()), ClientPaceHandler(interval: .seconds(30)),
    ])
    try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    channel.write(HTTPResponsePart.head(HTTPResponse(status: .ok)), promise: nil)
    // The client is always one part behind.
    for _ in 0..<5 {
      channel.flush()
      channel.write(HTTPResponsePart.body(ByteBuffer(string: "event")), promise: nil)
      channel.embeddedEventLoop.advanceTime(by: .seconds(30))
      #expect(channel.isActive)
    }
    channel.embeddedEventLoop.advanceTime(by: .seconds(30))
    #expect(!channel.isActive)
  }
}
