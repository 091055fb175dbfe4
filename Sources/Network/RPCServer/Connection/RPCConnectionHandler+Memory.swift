import Logging
import NIOCore

/// Tells the server's ``RPCMemoryMeter`` what the connection holds, and closes the connection when the meter says so.
///
/// Ending single calls would not do: their status would wait behind the answers that the client does not take.
extension RPCConnectionHandler {
  struct HeldMemory {
    /// The meter hears of changes in steps of this many bytes, so that small calls cost it nothing.
    static let step = 16 << 10

    var ofCalls = 0
    /// Bytes that wait for the socket while it is not writable.
    var ofSocket = 0
    var reported = 0
    /// Bytes that were sent or freed since the last report of progress.
    var moved = 0
    /// The caller of the latest call.
    var peer: RPCPeer?
    var report: RPCMemoryReport?
  }

  func heldBytesChanged(by change: Int, moved: Int) {
    guard let meter = environment.memoryMeter, !isCutOff else { return }
    memory.ofCalls += change
    memory.moved += moved
    let held = memory.ofCalls + memory.ofSocket
    let madeProgress = memory.moved >= HeldMemory.step
    let bytes = held < HeldMemory.step ? 0 : held
    guard abs(bytes - memory.reported) >= HeldMemory.step || (madeProgress && bytes > 0) else { return }
    memory.reported = bytes
    if madeProgress { memory.moved = 0 }
    let report = memory.report ?? meter(makeEnd())
    memory.report = report
    report.note(memory.peer ?? peer, bytes, madeProgress)
  }

  /// HTTP/2 may hand the socket far more than its watermark in one flush.
  func countSocket(of channel: any Channel) {
    guard environment.memoryMeter != nil, !isWritable || memory.ofSocket > 0 else { return }
    let bytes = isWritable ? 0 : (try? channel.syncOptions?.getOption(ChannelOptions.bufferedWritableBytes)) ?? 0
    let sent = max(0, memory.ofSocket - bytes)
    memory.ofSocket = bytes
    heldBytesChanged(by: 0, moved: sent)
  }

  private func makeEnd() -> @Sendable () -> Void {
    let end = NIOLoopBound({ [weak self] in self?.closeForMemory() }, eventLoop: eventLoop)
    return { if end.eventLoop.inEventLoop { end.value() } else { end.eventLoop.execute { end.value() } } }
  }
}

extension RPCStreamHandler {
  /// About what an open call takes apart from its messages, in bytes.
  private static let callBytes = 4 << 10

  /// - Parameter sent: bytes of answers that have left since the last time.
  func countMemory(sent: Int = 0) {
    // The rest of an answer keeps all of it in memory.
    if unwrittenBytes == 0 { largestUnwrittenBytes = 0 }
    let bytes = isOpen ? Self.callBytes + requestBytes + max(unwrittenBytes, largestUnwrittenBytes) : 0
    let change = bytes - exchange(&countedBytes, with: bytes)
    connection.heldBytesChanged(by: change, moved: max(sent, -change))
  }
}
