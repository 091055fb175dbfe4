import Authorization
import BearerTokens
import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState
import Telemetry
import Tracing

/// The state that the requests of one connection share.
final class KafkaSession {
  /// Counts the node's connections.
  let number: Int
  let listener: ServedListener
  /// It is the listener's, or less than that for a connection that another member has passed on.
  let security: ListenerSecurity
  var login: KafkaLogin?
  /// The login that is under way, the first or a later one. If it `isBare`, its tokens come without Kafka's header.
  var exchange: (state: SaslExchange, isBare: Bool)?
  /// Why this node may not know the user or the password of that login; nil: it knows all.
  var loginDoubt: BrokerError?
  /// The first term in which this node led while the connection was opened or used.
  var firstTermAsLeader: Term?
  var refusedBatches = RefusedBatches()
  var confirmation = SharedConfirmation()
  var workarounds = ClientWorkarounds()
  var leaderlessStay = LeaderlessStay()
  /// Returns the oldest request that has arrived and not begun, with its length.
  var nextRequest: () -> ByteBuffer? = { nil }
  /// Whether the connection has waited for a limit or a quota.
  var hasPaused = false
  /// When its last Fetch began.
  var lastFetch = NIODeadline.distantPast
  /// When one of its requests last gave up waiting for the leader's entries.
  var lastCatchUpFailure = NIODeadline.distantPast
  /// The leader's answer to its last Fetch, until the next one begins.
  var lastAnswer: FetchPulse.Answer?
  /// Its client in a ``RollCall``.
  var clientName: String?
  /// Whether it has got records while this node did not lead.
  var hasReadFromFollower = false
  /// The first Fetch makes it.
  var backlogReader: BacklogReader?
  /// The ID of the fetch session that the connection has opened last; 0: none.
  var lastFetchSession: Int32 = 0
  private let identify: () -> Principal?
  private var certified: Principal?
  private let anonymous: Principal?

  /// - Parameters:
  ///   - anonymous: is the client while it has shown nothing, if `security` admits that.
  ///   - identify: says whose certificate the client has, once it has shown one.
  init(
    number: Int, listener: ServedListener, security: ListenerSecurity, anonymous: Principal? = nil,
    identify: @escaping () -> Principal?
  ) {
    self.number = number
    self.listener = listener
    self.security = security
    self.anonymous = security.admitsAnybody ? anonymous : nil
    self.identify = identify
  }

  /// nil: the client has shown nothing yet, or need not because the node has no rules.
  var principal: Principal? { proven ?? anonymous }

  /// Connections are counted against this user's share. Without one they count by address, because all teams are ANONYMOUS.
  var provenUser: String? { proven?.identity.subject.text }

  /// The login that is under way, or else the one in force, for the log.
  var attempt: LoginAttempt {
    LoginAttempt(
      .kafka, listener: listener.name, mechanism: exchange?.state.mechanism.rawValue,
      user: exchange?.state.user ?? provenUser)
  }

  var loginKind: ListenerSecurity.Login {
    if let login { return login.expiry == nil ? .password : .token }
    return proven == nil ? .anonymous : .certificate
  }

  private var proven: Principal? {
    if let login { return Principal(identity: login.identity) }
    if certified == nil { certified = identify() }
    return certified
  }
}

/// A request while it is answered.
final class KafkaCall {
  struct Answer {
    /// nil: the client gets none.
    var parts: [ByteBuffer]?
    /// No further request of the client begins before it is over.
    var pause: Pause?
    /// No further request of the connection begins.
    var closes = false
  }

  /// An answer whose lists have more elements is encoded on another thread. This many take about 10 ms.
  private static let largestPromptAnswer = 10_000

  /// So many changes of one request may wait for a quorum together. Their entries are applied in one turn of the event loop.
  static let changesAtOnce = 64

  let header: RequestHeader
  let session: KafkaSession
  let caller: Caller
  /// Whether it is a token of a login that came without Kafka's header.
  let isBare: Bool
  let eventLoop: any EventLoop
  let began: NIODeadline
  /// nil when the request is not being traced.
  var span: RecordedSpan?
  /// The sizes of the batches cut from an oversized Produce request: see ``OversizedProduce/Request/omitted``.
  var omittedBatches: [Int: Int] = [:]
  /// It is set from when the request is judged until this node's tables are confirmed for it.
  var review: RefusalReview?
  /// The client is gone, or the handler has answered.
  var isEnded: Bool { isOver || isUnderReview }
  private var isOver = false
  var isUnderReview = false
  /// The client is gone.
  var onEnd: (() -> Void)?
  /// The server stops: a request that only waits is to be answered.
  var onDrain: (() -> Void)?
  /// For a handler that sets ``onDrain`` only after a wait.
  private(set) var isDraining = false
  private(set) lazy var work = longWork.request(of: caller) { [weak self] in self?.isEnded == false }
  private let longWork: LongWork
  private let onHandOver: () -> Void
  private let onAnswer: (Answer) -> Void

  init(
    header: RequestHeader, session: KafkaSession, address: SocketAddress?, eventLoop: any EventLoop, began: NIODeadline,
    longWork: LongWork, onHandOver: @escaping () -> Void, onAnswer: @escaping (Answer) -> Void
  ) {
    self.header = header
    self.session = session
    isBare = session.exchange?.isBare == true
    caller = Caller(identity: session.principal?.identity, address: address, clientID: header.client)
    self.eventLoop = eventLoop
    self.began = began
    self.longWork = longWork
    self.onHandOver = onHandOver
    self.onAnswer = onAnswer
  }

  var address: SocketAddress? { caller.address }

  var trace: TraceContext? { span?.context.traceContext }

  /// Lets the client's next request begin, now that it will be ordered after this one.
  func handOver() { onHandOver() }

  func answer<Request: KafkaRequest>(_ request: Request.Type, _ response: Request.Response, pause: Pause? = nil) {
    let limit = Request.api.carriesRecords ? .max : Self.largestPromptAnswer
    if let frame = try? Request.frame(response, to: header, elementLimit: limit) {
      return send(frame, pause: pause)
    }
    work.compute(rows: .max) { [header] in
      Request.frame(response, to: header)
    } then: {
      self.send($0, pause: pause)
    }
  }

  func send(_ frame: ResponseFrame, pause: Pause? = nil) {
    let answer = Answer(parts: frame.parts, pause: pause)
    guard frame.hasAbsenceOrDenial, !isEnded, let review else { return finish(answer) }
    onEnd = nil
    onDrain = nil
    review.reviewer.hold(answer, of: self, for: review)
  }

  func finish(_ answer: Answer) {
    guard !isEnded else { return }
    onEnd = nil
    end()
    onAnswer(answer)
  }

  func end() {
    guard !isOver else { return }
    isOver = true
    span?.end()
    onEnd?()
    (onEnd, onDrain) = (nil, nil)
  }

  func drain() {
    isDraining = true
    onDrain?()
  }

  /// Runs the next step of a long request when it is the caller's turn.
  func later(_ step: @escaping () -> Void) { longWork.scheduler.later(for: caller, step) }

  /// Works through the parts of a request one after the other, with pauses for other clients: a request may have 200,000. Stops when the client is gone.
  func inTurn<Part, Outcome>(
    _ parts: [Part], _ work: @escaping (Part, @escaping (Outcome) -> Void) -> Void,
    then completion: @escaping ([Outcome]) -> Void
  ) {
    var outcomes: [Outcome] = []
    var isWaiting = false
    // Parts that complete at once share a step, because a step costs more than most parts do.
    func advance(isStep: Bool) {
      isWaiting = false
      repeat {
        guard !isEnded else { return }
        let position = outcomes.count
        guard position < parts.count else { return completion(outcomes) }
        work(parts[position]) { outcome in
          outcomes.append(outcome)
          if isWaiting { self.later { advance(isStep: true) } }
        }
        isWaiting = outcomes.count == position
        guard !isWaiting else { return }
      } while isStep && longWork.scheduler.hasTime
      later { advance(isStep: true) }
    }
    advance(isStep: false)
  }

  /// As ``inTurn(_:_:then:)``, but `atOnce` parts begin before any must have ended, so that they share their rounds to a quorum.
  func inRounds<Part, Outcome>(
    _ parts: [Part], atOnce: Int, _ work: @escaping (Part, @escaping (Outcome) -> Void) -> Void,
    then completion: @escaping ([Outcome]) -> Void
  ) {
    var outcomes = [Outcome?](repeating: nil, count: parts.count)
    var running = 0
    var onIdle: (() -> Void)?
    inTurn(Array(parts.indices)) { (index, next: @escaping (()) -> Void) in
      running += 1
      work(parts[index]) { outcome in
        outcomes[index] = outcome
        running -= 1
        if running == 0 { onIdle.take()?() }
      }
      if running >= (index == parts.count - 1 ? 1 : atOnce) { onIdle = { next(()) } } else { next(()) }
    } then: { _ in
      completion(outcomes.compactMap { $0 })
    }
  }
}
