import Broker
import NIOCore

/// The leader's end of the connection that carries one member's calls.
final class MemberLink {
  /// A member's budget allows no more.
  private static let maximumCalls = ForwardingBudget.defaultCapacity / ForwardingBudget.callBytes
  /// Well below the time after which the memory budget takes a holder for stalled.
  private static let recountInterval = TimeAmount.seconds(1)

  private struct Unsent {
    let hold: MemoryHold
    let bytes: Int
    let user: String?

    func count() { hold.note(bytes, for: user, madeProgress: true) }
  }

  let connection: FrameHandler
  private let begin: (IncomingCall) -> Bool
  private var calls: [UInt64: IncomingCall] = [:]
  private let memory: ClientMemory?
  /// The large answers that the socket has not taken, in their order.
  private var unsent = CircularBuffer<Unsent>()
  private var isRecounting = false
  /// Whether the member has been told to replace the connection.
  private(set) var isDraining = false

  /// - Parameters:
  ///   - memory: counts the answers that wait for the socket.
  ///   - begin: returns false if it has done nothing with the call.
  init(_ connection: FrameHandler, memory: ClientMemory? = nil, begin: @escaping (IncomingCall) -> Bool) {
    self.connection = connection
    self.memory = memory
    self.begin = begin
  }

  func receive(_ frame: ForwardingFrame) throws(ForwardingViolation) {
    switch frame {
    case .open(let id, let request):
      guard calls[id] == nil, calls.count < Self.maximumCalls else { throw .init("it has opened a call too many") }
      let call = IncomingCall(request, id: id, link: self)
      calls[id] = call
      if !isDraining, begin(call) { return call.credit(0) }
      calls[id] = nil
      connection.send(.declined(id))
    case .message(let id, let message): try calls[id]?.receive(message)
    case .endOfRequest(let id): calls[id]?.onEvent?(.endOfRequest)
    case .cancel(let id): calls[id]?.onEvent?(.cancelled)
    case .drain(ForwardingFrame.linkID): drain()
    case .drain(let id): calls[id]?.onEvent?(.draining)
    case .greeting, .welcome, .credit, .declined, .answer, .login: throw .init("it has sent a frame out of turn")
    }
  }

  func finish(_ id: UInt64, _ answer: ForwardedAnswer, for caller: Caller) {
    calls[id] = nil
    send(.answer(id, answer), bytes: answer.body.readableBytes, for: caller)
  }

  /// Counts the frame against the caller's share until it has left, so that its workers get records no faster than the link
  /// carries them.
  func send(_ frame: ForwardingFrame, bytes: Int, for caller: Caller) {
    guard bytes > MemoryHold.freeBytes, let memory else { return connection.send(frame) }
    // Only closing the link would free the frame, and that would end the calls of all users.
    let answer = Unsent(hold: memory.makeHold {}, bytes: bytes, user: caller.user)
    unsent.append(answer)
    answer.count()
    recountLater()
    connection.send(frame) { [weak self] in self?.unsent.popFirst()?.hold.release() }
  }

  /// The budget no longer counts a holder that has stalled, and would then admit more and more.
  private func recountLater() {
    guard !unsent.isEmpty, !exchange(&isRecounting, with: true) else { return }
    connection.channel.eventLoop.assumeIsolated().scheduleTask(in: Self.recountInterval) { [weak self] in
      guard let self else { return }
      isRecounting = false
      for answer in unsent { answer.count() }
      recountLater()
    }
  }

  func drain() {
    guard !exchange(&isDraining, with: true) else { return }
    connection.send(.drain(ForwardingFrame.linkID))
    for (_, call) in calls.sorted(by: { $0.key < $1.key }) { call.onEvent?(.draining) }
  }

  func cancelAll() {
    for (_, call) in exchange(&calls, with: [:]).sorted(by: { $0.key < $1.key }) { call.onEvent?(.cancelled) }
  }
}
