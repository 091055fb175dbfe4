import Authorization
import BearerTokens
import Broker
import DequeModule
import Forwarding
import KafkaProtocol
import NIOCore
import ReplicaInterface
import Transport

/// A client of Kafka: takes its requests from the socket one after the other, and answers them in their order.
///
/// Nothing more is read while requests wait to begin, or the client does not take its answers, or it has used more than its share.
final class KafkaConnection: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = Never
  typealias OutboundOut = ByteBuffer

  private typealias Answer = KafkaCall.Answer

  /// The size limit for a client that has not authenticated: enough for a login without its bearer token, and too
  /// little to count against ``ClientMemory``.
  private static let maximumLoginBytes = 4 << 10
  /// For the TLS handshake and the login together.
  static let loginTimeout = TimeAmount.seconds(30)
  /// A request must be whole so long after its first byte.
  private static let requestTimeout = TimeAmount.minutes(1)
  /// As Kafka's brokers: clients know it, and connect again when they need to.
  static let idleTimeout = TimeAmount.minutes(10)
  /// TLS encrypts an answer when it is flushed. From this many bytes on, that takes long enough to wait for the scheduler.
  private static let largeAnswerBytes = 256 << 10
  /// An answer to a Produce request with a few dozen partitions.
  private static let smallAnswerBytes = 1 << 10
  /// This much is read while a request waits for a ``SharedConfirmation``: the requests for a few thousand partitions.
  private static let readAheadBytes = 256 << 10

  private let handlers: KafkaHandlers
  private let session: KafkaSession
  private let onHold: (_ bytes: Int, _ madeProgress: Bool) -> Void
  private let lease: ConnectionLease
  private let scheduler: FairScheduler
  /// Whether the connection counts against its caller's share.
  private var isLeaseActive = false
  private var isLoginAnnounced = false
  /// The metrics count the connection under this login.
  private var countedLogin: ListenerSecurity.Login?
  private var isFlushScheduled = false
  /// Small answers that wait for the end of this turn. Their requests were bounded by `order`.
  private var gathered: [ByteBuffer] = []
  private var assembler: FrameAssembler
  private var context: ChannelHandlerContext?
  private var order = RequestOrder<Answer>()
  /// Taken from the socket, and not begun.
  private var frames: Deque<(bytes: ByteBuffer, omitted: [Int: Int])> = []
  /// The request that is arriving, if it is too large for the assembler.
  private var oversized: OversizedProduce?
  private var calls: [UInt64: KafkaCall] = [:]
  private var pausedUntil: NIODeadline?
  private var holdsRead = false
  /// The client sends no more. A producer that wants no answers may leave while its requests still wait.
  private var isInputClosed = false
  private var isClosing = false
  private var isAdvancing = false
  private let opened: NIODeadline
  /// When a request last began to arrive, or the socket took an answer.
  private var lastActive: NIODeadline
  /// The total size of `frames` and of the responses that the socket has not accepted yet.
  private var queuedBytes = 0

  /// - Parameter onHold: is told how much memory the connection holds.
  init(
    handlers: KafkaHandlers, session: KafkaSession, lease: ConnectionLease, scheduler: FairScheduler,
    onHold: @escaping (_ bytes: Int, _ madeProgress: Bool) -> Void
  ) {
    self.handlers = handlers
    self.session = session
    self.onHold = onHold
    self.lease = lease
    self.scheduler = scheduler
    opened = handlers.environment.now
    lastActive = opened
    let tokenBytes = session.security.logins.contains(.token) ? TokenVerifier.maximumTokenBytes : 0
    assembler = FrameAssembler(maximumFrameBytes: Self.maximumLoginBytes + tokenBytes, endianness: .big)
    session.firstTermAsLeader = handlers.broker.termAsLeader
    session.nextRequest = { [weak self] in self?.frames.first?.bytes }
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

  func handlerRemoved(context: ChannelHandlerContext) { end() }

  func channelInactive(context: ChannelHandlerContext) {
    end()
    context.fireChannelInactive()
  }

  private func end() {
    context = nil
    frames = []
    oversized = nil
    assembler = FrameAssembler(maximumFrameBytes: 0)
    onHold(0, true)
    count(as: nil)
    let open = openCalls
    calls = [:]
    for call in open { call.end() }
    handlers.consumerMoves.value.connectionEnded(session.number)
    handlers.fetchSessions.value.connectionEnded(session.number)
    handlers.shareSessions.value.connectionEnded(session.number, byServer: isClosing && !isInputClosed)
  }

  private func count(as login: ListenerSecurity.Login?) {
    guard login != countedLogin else { return }
    let metrics = handlers.listenerMetrics.value
    if let countedLogin { metrics.closed(.init(listener: listener.name, login: countedLogin)) }
    if let login { metrics.opened(.init(listener: listener.name, login: login)) }
    countedLogin = login
  }

  private var openCalls: [KafkaCall] { calls.sorted { $0.key < $1.key }.map(\.value) }

  private func account(madeProgress: Bool) {
    if madeProgress { lastActive = handlers.environment.now }
    guard context != nil else { return }
    onHold(assembler.partialCapacity + (oversized?.heldBytes ?? 0) + queuedBytes + order.bytes, madeProgress)
  }

  // MARK: Reading

  private var mayRead: Bool {
    let hasSpace = frames.isEmpty || session.confirmation.isAsking && queuedBytes < Self.readAheadBytes
    return hasSpace && pausedUntil == nil && !isClosing
  }

  private var hasPartialRequest: Bool { assembler.partialBytes > 0 || oversized != nil }

  func read(context: ChannelHandlerContext) {
    if mayRead { context.read() } else { holdsRead = true }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isClosing else { return }
    if !hasPartialRequest { lastActive = handlers.environment.now }
    if handlers.knows(session) { assembler.maximumFrameBytes = handlers.maximumRequestBytes }
    let before = frames.count
    do throws(KafkaHandlers.Refusal) { try assemble(unwrapInboundIn(data)) } catch {
      return refuse(error.reason, error.label)
    }
    let madeProgress = frames.count > before
    advance()
    account(madeProgress: madeProgress)
  }

  private func assemble(_ read: ByteBuffer) throws(KafkaHandlers.Refusal) {
    var rest = read
    while true {
      if oversized != nil {
        guard let request = try oversized?.take(&rest) else { return }
        oversized = nil
        enqueue(request.frame, omitted: request.omitted)
      }
      assembler.append(rest)
      do throws(FrameAssembler.LengthError) {
        while let frame = try assembler.next() { enqueue(frame) }
        return
      } catch {
        // The first bytes of a TLS handshake, taken for a length.
        if error.length >> 16 == 0x1603 {
          throw .init(reason: "it uses TLS, but the listener \(listener.name) does not", label: "tls")
        }
        let request = OversizedProduce(length: Int(error.length), keeping: error.maximum)
        guard handlers.knows(session), error.length <= OversizedProduce.maximumBytes else { throw request.refusal }
        oversized = request
        rest = assembler.takeRest()
        rest.moveReaderIndex(forwardBy: MemoryLayout<Int32>.size)
      }
    }
  }

  private func enqueue(_ frame: ByteBuffer, omitted: [Int: Int] = [:]) {
    frames.append((frame, omitted))
    session.confirmation.requestArrived()
    queuedBytes += frame.readableBytes
  }

  private func advance() {
    // An answer that comes at once leads here again, and there may be thousands of requests in one read.
    guard !isAdvancing else { return }
    isAdvancing = true
    defer { isAdvancing = false }
    while let context, !isClosing, pausedUntil == nil, order.isOpen, context.channel.isWritable, !isFlushScheduled,
      let frame = frames.popFirst()
    { begin(frame.bytes, omitted: frame.omitted, context) }
    if isInputClosed, frames.isEmpty { drain() }
    guard let context, mayRead, holdsRead else { return }
    holdsRead = false
    context.read()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is ConnectionEnding { return drain() }
    guard case ChannelEvent.inputClosed = event else { return context.fireUserInboundEventTriggered(event) }
    isInputClosed = true
    for call in openCalls { call.drain() }
    advance()
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    advance()
    context.fireChannelWritabilityChanged()
  }

  // MARK: Requests

  private func begin(_ frame: ByteBuffer, omitted: [Int: Int], _ context: ChannelHandlerContext) {
    var body = frame
    body.moveReaderIndex(forwardBy: MemoryLayout<Int32>.size)
    queuedBytes -= frame.readableBytes
    var header = RequestHeader(api: .saslAuthenticate, version: 0, correlation: 0)
    if session.exchange?.isBare == true {
      // A token behind its length is just what that request has.
      body = frame
    } else {
      do { header = try RequestHeader(decoding: &body) } catch { return refuse("\(error)", "malformed") }
    }
    if !isLeaseActive, handlers.knows(session) {
      if let refusal = lease.activate(user: session.provenUser) { return refuse(refusal.description, "too_many") }
      isLeaseActive = true
      announceLogin(context)
    }
    if isLeaseActive { count(as: session.loginKind) }
    let number = order.begin(bytes: frame.readableBytes)
    let call = KafkaCall(
      header: header, session: session, address: client, eventLoop: context.eventLoop,
      began: handlers.environment.now, longWork: handlers.broker.longWork,
      onHandOver: { [weak self] in
        self?.order.handOver(number)
        self?.advance()
      },
      onAnswer: { [weak self] answer in self?.send(answer, to: number) })
    call.omittedBatches = omitted
    calls[number] = call
    do throws(KafkaHandlers.Refusal) { try handlers.handle(call, body) } catch { refuse(error.reason, error.label) }
  }

  private func announceLogin(_ context: ChannelHandlerContext) {
    guard !exchange(&isLoginAnnounced, with: true) else { return }
    context.triggerUserOutboundEvent(ClientLogin(user: session.provenUser), promise: nil)
  }

  private func send(_ answer: Answer, to number: UInt64) {
    if let call = calls.removeValue(forKey: number) { handlers.metrics.answered(call, at: handlers.environment.now) }
    guard let context else { return }
    // A relaying member may refuse this user. It must do so before the client can send a request that changes anything.
    if !isLoginAnnounced, session.login != nil { announceLogin(context) }
    if answer.closes { isClosing = true }
    let ready = order.answer(number, answer)
    for answer in ready { if let pause = answer.pause { begin(pause, context) } }
    let parts = ready.count == 1 ? ready[0].parts ?? [] : ready.flatMap { $0.parts ?? [] }
    // One commit answers all Produce requests that a client has pipelined, and their answers can share a system call.
    if !order.isEmpty, parts.count == 1, parts[0].readableBytes <= Self.smallAnswerBytes {
      if gathered.isEmpty { context.eventLoop.assumeIsolated().execute { self.writeGathered() } }
      gathered += parts
    } else {
      write(gathered.isEmpty ? parts : exchange(&gathered, with: []) + parts, context)
      account(madeProgress: false)
    }
    if isClosing { closeWhenDone(context) } else { advance() }
  }

  private func write(_ parts: [ByteBuffer], _ context: ChannelHandlerContext) {
    guard let last = parts.last else { return }
    let bytes = parts.reduce(0) { $0 + $1.readableBytes }
    queuedBytes += bytes
    for part in parts.dropLast() { context.write(wrapOutboundOut(part), promise: nil) }
    context.write(wrapOutboundOut(last)).assumeIsolated().whenComplete { _ in
      self.queuedBytes -= bytes
      self.account(madeProgress: true)
    }
    flush(context, isLarge: bytes >= Self.largeAnswerBytes)
  }

  private func flush(_ context: ChannelHandlerContext, isLarge: Bool) {
    guard !isFlushScheduled else { return }
    guard isLarge, !scheduler.hasTime else { return context.flush() }
    isFlushScheduled = true
    scheduler.schedule(for: lease.owner) { [self] in
      isFlushScheduled = false
      self.context?.flush()
      advance()
    }
  }

  private func writeGathered() {
    guard let context, !gathered.isEmpty else { return }
    write(exchange(&gathered, with: []), context)
    account(madeProgress: false)
  }

  private func closeWhenDone(_ context: ChannelHandlerContext) {
    guard order.isEmpty, self.context != nil else { return }
    // Behind the answers that are on their way.
    context.writeAndFlush(wrapOutboundOut(ByteBuffer())).assumeIsolated().whenComplete { _ in
      self.context?.close(promise: nil)
    }
  }

  private func begin(_ pause: Pause, _ context: ChannelHandlerContext) {
    let end = handlers.environment.now + pause.time
    if let pausedUntil, pausedUntil >= end { return }
    pausedUntil = end
    session.hasPaused = true
    wait(pause, until: end)
  }

  private func wait(_ pause: Pause, until end: NIODeadline) {
    let next = min(end, handlers.environment.now + Pause.checkInterval)
    context?.eventLoop.assumeIsolated().scheduleTask(deadline: next) { [self] in
      guard pausedUntil == end else { return }
      // The client is not idle or stalled while it waits for this node.
      lastActive = handlers.environment.now
      if next < end, pause.isOwed(at: handlers.broker.gate) { return wait(pause, until: end) }
      pausedUntil = nil
      advance()
    }
  }

  // MARK: Ending

  var workarounds: ClientWorkarounds { session.workarounds }

  var client: SocketAddress? { lease.client }

  var listener: ServedListener { session.listener }

  func answerWaitingFetches() {
    for call in openCalls where call.header.api == KafkaAPI.fetch.rawValue || call.isShareFetch { call.drain() }
  }

  func closeIfOverdue(at now: NIODeadline) {
    do throws(KafkaHandlers.Refusal) { try handlers.checkLogin(of: session) } catch {
      return refuse(error.reason, error.label)
    }
    // The connection stays, for an idle client logs in again only before its next request. But a Fetch may not wait for new records.
    if session.login?.hasExpired(at: now) == true { answerWaitingFetches() }
    if now - opened > Self.loginTimeout, !handlers.knows(session) {
      refuse("it did not log in within 30 seconds", "login")
    } else if now - lastActive > Self.requestTimeout, hasPartialRequest, mayRead {
      refuse("a request is still incomplete after a minute", "timeout")
    } else if now - lastActive > Self.idleTimeout, order.isEmpty || isInputClosed {
      context?.close(promise: nil)
    }
  }

  /// Kafka has no answer for what nobody understands, so the connection ends. Clients then try it again, so that the log is the only place that
  /// tells why.
  func refuse(_ reason: String, _ label: String) {
    guard let context else { return }
    isClosing = true
    handlers.report(reason, label, client, session.attempt)
    writeGathered()
    end()
    context.close(promise: nil)
  }

  /// No further requests begin; the connection closes once those that have begun are answered.
  func drain() {
    guard let context, !isClosing else { return }
    isClosing = true
    for call in openCalls { call.drain() }
    closeWhenDone(context)
  }
}
