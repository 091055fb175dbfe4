import NIOCore

/// Stands behind TLS, and turns a large flush into several small ones.
///
/// NIOSSL encrypts all that one flush brings into one buffer, and keeps that buffer until the connection closes. Version 2.37
/// ignores its own option against that. So each client that had once fetched 4 MiB would hold as much, outside every budget.
final class PiecewiseFlushHandler: ChannelOutboundHandler {
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// With the headers of its TLS records, a piece fits into a buffer of 64 KiB.
  static let pieceBytes = 60 << 10

  /// The bytes that were passed on since the last flush.
  private var passedBytes = 0
  /// The writes beyond the first piece. Whoever wrote them counts them until their promises complete.
  private var waiting = CircularBuffer<(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)>()
  /// The number of writes at the front of `waiting` that a flush covers.
  private var flushedCount = 0

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    let bytes = unwrapOutboundIn(data)
    guard waiting.isEmpty, passedBytes + bytes.readableBytes <= Self.pieceBytes else {
      return waiting.append((bytes, promise))
    }
    passedBytes += bytes.readableBytes
    context.write(data, promise: promise)
  }

  /// A completed promise can write, flush or close in the middle of this, so the state is up to date before each call out.
  func flush(context: ChannelHandlerContext) {
    flushedCount = waiting.count
    while flushedCount > 0 {
      let space = Self.pieceBytes - passedBytes
      if space == 0 {
        flushPiece(context)
      } else if waiting[waiting.startIndex].bytes.readableBytes > space,
        let piece = waiting[waiting.startIndex].bytes.readSlice(length: space)
      {
        passedBytes += space
        context.write(wrapOutboundOut(piece), promise: nil)
      } else {
        passFirst(context)
      }
    }
    flushPiece(context)
  }

  func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    if flushedCount > 0 { flush(context: context) }
    while !waiting.isEmpty { passFirst(context) }
    context.close(mode: mode, promise: promise)
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    flushedCount = 0
    while let write = waiting.popFirst() { write.promise?.fail(ChannelError.ioOnClosedChannel) }
  }

  private func passFirst(_ context: ChannelHandlerContext) {
    let write = waiting.removeFirst()
    flushedCount = max(flushedCount - 1, 0)
    passedBytes = min(passedBytes + write.bytes.readableBytes, Self.pieceBytes)
    context.write(wrapOutboundOut(write.bytes), promise: write.promise)
  }

  private func flushPiece(_ context: ChannelHandlerContext) {
    passedBytes = 0
    context.flush()
  }
}
