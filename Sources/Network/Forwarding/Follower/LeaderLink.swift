import LogFormat
import NIOCore
import PlantedFaults
import Transport

/// The connection that carries a member's calls to the leader of one term.
final class LeaderLink {
  /// The largest answers are descriptions of all groups, and records in JSON.
  private static let maximumAnswerBytes = 1 << 30

  let term: Term
  let connection: FrameHandler
  private let leader: String
  private let onDeclined: (OutgoingCall) -> Void
  private var calls: [UInt64: OutgoingCall] = [:]
  private var lastID: UInt64 = 0
  /// Whether it takes new calls.
  private(set) var isOpen = true

  /// - Parameter onDeclined: gets a call back that the leader has not begun.
  init(_ connection: FrameHandler, to leader: String, term: Term, onDeclined: @escaping (OutgoingCall) -> Void) {
    self.connection = connection
    self.leader = leader
    self.term = term
    self.onDeclined = onDeclined
    connection.assembler.maximumFrameBytes = Self.maximumAnswerBytes
    connection.onFrame = { try self.receive($0) }
    connection.onClose = { _ in self.end() }
    connection.onEnding = { connection.send(.drain(ForwardingFrame.linkID)) }
  }

  func send(_ call: OutgoingCall) {
    lastID += 1
    calls[lastID] = call
    call.place = (connection, lastID)
    connection.send(.open(lastID, call.request))
  }

  private func receive(_ frame: ForwardingFrame) throws(ForwardingViolation) {
    switch frame {
    case .message(let id, let message): calls[id]?.receive(message)
    case .credit(let id, let bytes): try calls[id]?.credit(Int(bytes))
    case .answer(let id, let answer): calls.removeValue(forKey: id)?.end(.answered(answer, leader: leader))
    case .declined(let id): if let call = calls.removeValue(forKey: id) { onDeclined(call) }
    case .drain(ForwardingFrame.linkID): isOpen = false
    case .greeting, .welcome, .open, .endOfRequest, .cancel, .drain, .login:
      throw .init("the leader has sent a frame out of turn")
    }
    if !isOpen, calls.isEmpty { connection.close() }
  }

  private func end() {
    isOpen = false
    for (_, call) in exchange(&calls, with: [:]).sorted(by: { $0.key < $1.key }) {
      if PlantedNodeFault.forwardedCallRepeated.isPlanted { onDeclined(call) } else { call.end(.unknown) }
    }
  }
}
