import Broker
import HTTPTypes
import Hummingbird
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import ServiceLifecycle

/// One answer of server-sent events. It asks for more records only when the connection has taken the last ones, and encodes them
/// off the broker's event loop.
struct EventStream: Sendable {
  /// The size at which pending events are written. A batch of small records grows many times over, so it is not encoded
  /// in one piece.
  private static let writeBytes = 64 << 10

  private static let headers: HTTPFields = [
    .contentType: "text/event-stream", .cacheControl: "no-store", .buffering: "no",
  ]

  private let tail: NIOLoopBound<TopicTail>
  private let start: StreamPosition
  private let channel: any Channel

  /// Finds where the stream begins.
  ///
  /// The caller has to be permitted to consume the topic.
  init(
    of name: String, _ request: StreamRequest, for caller: Caller, on channel: any Channel, _ broker: Broker
  ) async throws {
    let (catalog, loop) = (broker.catalog, broker.environment.eventLoop)
    // An ID may come from a member that is ahead of this one.
    let topic: CatalogTopic = try await broker.perform { done in
      catalog.confirmEnd { if let error = $0 { done(.failure(error)) } else { catalog.find(name, for: caller, done) } }
    }
    let indices = try request.indices(among: topic.partitions.count)
    let partitions = try indices.map { catalog.partition(try topic.number(at: $0)) }
    let extents = try await loop.submit {
      try zip(indices, partitions).map { index, partition in
        guard let extent = partition.extent else { throw BrokerError.partitionDeleted }
        return (index: index, extent: extent)
      }
    }.get()
    let clusterID = try await loop.submit { broker.cluster.nodeStatus.clusterID ?? "" }.get()
    var position = try request.position(
      in: StreamPosition.tag(of: topic.listedID), of: StreamPosition.tag(ofCluster: clusterID), extents)
    if case .position(.time(let time)) = request.start {
      for (slot, partition) in partitions.enumerated() {
        position.partitions[slot].next = try await broker.perform { partition.findOffset(.time(time), completion: $0) }
          .offset
      }
    }
    start = position
    self.channel = channel
    tail = try await loop.submit { [position] in
      NIOLoopBound(try TopicTail(topic, from: position, request, for: caller, on: channel, broker), eventLoop: loop)
    }.get()
  }

  /// - Parameter refusal: says why the stream has ended.
  func response(refusal: @escaping @Sendable (any Error) -> Refusal) -> Response {
    let body = ResponseBody { writer in
      defer { stop() }
      let watch = HeldBytesHandler.Event.watchProgress { [tail] in tail.eventLoop.execute { tail.value.noteProgress() }
      }
      channel.triggerUserOutboundEvent(watch, promise: nil)
      var events = ServerSentEvents(from: start)
      var ending: Refusal?
      // If it is the connection that has failed, the next write throws too.
      do { try await send(&events, to: &writer) } catch { ending = refusal(error) }
      events.end(ending)
      try await writer.write(events.take())
      try await writer.finish(nil)
    }
    return Response(status: .ok, headers: Self.headers, body: body)
  }

  /// For a client that resumes, and is refused for now. After any status but 200, a browser would give up for good, so an election
  /// would end its stream.
  static func response(postponedBy refusal: Refusal) -> Response? {
    guard [.serviceUnavailable, .tooManyRequests].contains(refusal.status) else { return nil }
    return Response(status: .ok, headers: headers, body: ResponseBody(byteBuffer: ServerSentEvents.ended(by: refusal)))
  }

  @concurrent private func send(_ events: inout ServerSentEvents, to writer: inout any ResponseBodyWriter) async throws
  {
    var wait = TimeAmount.zero
    while true {
      events.tellPosition()
      if events.pending.readableBytes > 0 { try await writer.write(events.take()) }
      let step = try await next(after: wait)
      wait = .zero
      switch step {
      case .caughtUp: return
      case .idle: events.keepAlive()
      case .added(let partitions): events.add(partitions)
      case .batches(let batches, let slot, let meter):
        var sent = Tally()
        // Also when the client leaves in the middle, or it could read without limit by reconnecting.
        defer { wait = meter.charge(records: sent.records, bytes: sent.bytes) }
        if try await !send(batches, slot: slot, &events, &sent, to: &writer) {
          tail.eventLoop.execute { [next = events.next] in tail.value.rewind(slot, to: next) }
        }
      }
    }
  }

  private struct Tally {
    var records = 0
    var bytes = 0
  }

  /// - Returns: false if the user has no memory for the rest, which has to be read again.
  @concurrent private func send(
    _ batches: [StoredRecords], slot: Int, _ events: inout ServerSentEvents, _ sent: inout Tally,
    to writer: inout any ResponseBodyWriter
  ) async throws -> Bool {
    events.turn(to: slot)
    // The state as of the last write.
    var saved = (events: events, sent: sent)
    // Events are about twice as large as their batch, and the last one goes beyond the size of a write.
    let capacity = 2 * min(batches.reduce(0) { $0 + $1.byteCount }, Self.writeBytes)
    for batch in batches {
      while !batch.isHidden, events.next < batch.nextOffset {
        let start = events.next
        guard var window = try await window(of: batch, from: start, slot: slot) else { return false }
        while fill(&events, from: &window, capacity: capacity, &sent) {
          guard try await admit(bytes: events.pending.readableBytes, slot: slot) else {
            (events, sent) = saved
            return false
          }
          try await writer.write(events.take())
          saved = (events, sent)
        }
        if events.next == start { break }
      }
      events.pass(to: batch.nextOffset)
    }
    return true
  }

  /// - Returns: true if there are enough events for a write, and false at the end of the window.
  private func fill(
    _ events: inout ServerSentEvents, from window: inout RecordWindow, capacity: Int, _ sent: inout Tally
  ) -> Bool {
    events.reserve(bytes: capacity)
    return !window.visit(from: events.next) { record in
      events.write(record)
      sent.records += 1
      sent.bytes += record.byteCount
      return events.pending.readableBytes < Self.writeBytes
    }
  }

  /// Whether the user has memory for the next write.
  private func admit(bytes: Int, slot: Int) async throws -> Bool {
    guard bytes > HeldBytesHandler.smallAnswerBytes else { return true }
    let admitted = tail.eventLoop.submit { tail.value.admitEvents(bytes: bytes, slot: slot) }
    guard let hold = try await admitted.get() else { return false }
    channel.expectAnswer(bytes: bytes, countedBy: hold)
    return true
  }

  private func window(of batch: StoredRecords, from offset: Offset, slot: Int) async throws -> RecordWindow? {
    guard batch.isCompressed else { return RecordWindow(try batch.open()) }
    return try await tail.eventLoop.flatSubmit { tail.value.window(of: batch, from: offset, slot: slot) }.get()
  }

  private func next(after wait: TimeAmount) async throws -> TopicTail.Step {
    try await withTaskCancellationOrGracefulShutdownHandler {
      try await tail.eventLoop.flatSubmit { tail.value.next(after: wait) }.get()
    } onCancelOrGracefulShutdown: {
      stop()
    }
  }

  private func stop() { tail.eventLoop.execute { tail.value.stop() } }
}

extension HTTPField.Name {
  /// Without it, nginx holds events back until its buffer is full.
  fileprivate static let buffering = Self("X-Accel-Buffering")!
}
