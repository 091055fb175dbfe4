import NIOCore

/// Makes a node's calls to another node with the certificates that nodes use among themselves.
///
/// The certificates for clients may come from another authority, and may lack the names by which nodes know each other.
package struct NodeCalls: Sendable {
  /// The first byte of such a connection, before TLS. The other protocols between nodes have 1 and 2.
  package static let protocolByte: UInt8 = 0x03

  private let asClient: ClientSecurity
  private let asNode: ClientSecurity?

  /// - Parameter asNode: `nil`: the nodes have no TLS.
  package init(asClient: ClientSecurity = .plaintext, asNode: ClientSecurity? = nil) {
    self.asClient = asClient
    self.asNode = asNode
  }

  package func call<Result>(timeout: Duration, _ body: (AdminClient) async throws -> Result) async throws -> Result {
    let ordinary = AdminClient(timeout: timeout, security: self.asClient)
    guard let asNode else { return try await body(ordinary) }
    var client = AdminClient(timeout: timeout, security: asNode)
    client.firstByte = Self.protocolByte
    do { return try await body(client) } catch let first as AdminError {
      guard case .failed(.unreachable) = first else { throw first }
      // Release 0.6.0 closes a connection that begins with this byte.
      do { return try await body(ordinary) } catch AdminError.failed(.unreachable) { throw first }
    }
  }
}

/// Sends one byte as soon as the connection is made, ahead of the handshake of TLS.
final class FirstByteWriter: ChannelInboundHandler, Sendable {
  typealias InboundIn = ByteBuffer

  private let byte: UInt8

  init(_ byte: UInt8) { self.byte = byte }

  func channelActive(context: ChannelHandlerContext) {
    context.write(NIOAny(ByteBuffer(integer: self.byte)), promise: nil)
    context.fireChannelActive()
  }
}
