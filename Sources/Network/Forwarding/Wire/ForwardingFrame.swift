import Authorization
import Broker
import LogFormat
import NIOCore

/// The frames of a connection from a member to its leader. docs/internals/formats.md has their layout.
enum ForwardingFrame {
  struct Greeting: Equatable {
    var clusterID: String
    var member: String
    /// The term in which the member takes the receiver for the leader.
    var term: Term
    /// The Kafka client whose bytes follow. nil: calls follow.
    var client: SocketAddress?
    /// Whether the member asks for that client's user. It does so for every client.
    var wantsLogin = false
    /// The listener that the client came to, in the words of Kafka's server. nil stands for the default one.
    var listener: String?
  }

  enum Welcome: UInt8 {
    case accepted = 0
    case notLeader = 1
    case notMember = 2
    /// The tunnel is accepted, and the leader sends frames up to the login that the member has asked for.
    case loginFollows = 3
    /// The leader has no listener like the one that the greeting names.
    case noListener = 4
  }

  case greeting(Greeting)
  case welcome(Welcome)
  case open(UInt64, ForwardedCall)
  case message(UInt64, ByteBuffer)
  case endOfRequest(UInt64)
  /// The caller has left. The leader still answers, so that the member knows when it holds nothing more of the call.
  case cancel(UInt64)
  /// The member is stopping, so a call that only waits is to be answered.
  ///
  /// With ``linkID``, a certificate of the connection is about to end. The leader says so, also in reply to the member. It then
  /// declines new calls, and finishes the others while the member opens another connection.
  case drain(UInt64)
  /// The handler of a stream has taken so many bytes. The first credit says that it has begun.
  case credit(UInt64, bytes: UInt32)
  /// The call has not begun and never will, because the receiver takes no writes at the moment.
  case declined(UInt64)
  case answer(UInt64, ForwardedAnswer)
  /// This is the last frame of a tunnel. The user is nil in a cluster without logins.
  case login(user: String?)

  /// No call has this number.
  static let linkID: UInt64 = 0
}

/// The other side has broken the protocol.
struct ForwardingViolation: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}

extension ForwardingFrame {
  private enum Kind: UInt8 {
    case greeting = 1
    case welcome, open, message, endOfRequest, cancel, drain, credit, declined, answer, login, listenerGreeting
  }

  /// - Parameter now: deadlines travel as the time that is left, because members share no clock.
  func write(to buffer: inout ByteBuffer, now: NIODeadline) {
    let start = buffer.writerIndex
    buffer.put(UInt32(0))
    func begin(_ kind: Kind, _ id: UInt64 = 0) {
      buffer.put(kind.rawValue)
      buffer.put(id)
    }
    switch self {
    case .greeting(let greeting):
      begin(greeting.listener == nil ? .greeting : .listenerGreeting)
      if let listener = greeting.listener { buffer.put(text: listener) }
      buffer.put(text: greeting.clusterID)
      buffer.put(text: greeting.member)
      buffer.put(greeting.term.rawValue)
      buffer.put(address: greeting.client)
      if greeting.wantsLogin { buffer.put(UInt8(1)) }
    case .welcome(let welcome):
      begin(.welcome)
      buffer.put(welcome.rawValue)
    case .open(let id, let call):
      begin(.open, id)
      buffer.put(call, now: now)
    case .message(let id, let message):
      begin(.message, id)
      buffer.writeImmutableBuffer(message)
    case .endOfRequest(let id): begin(.endOfRequest, id)
    case .cancel(let id): begin(.cancel, id)
    case .drain(let id): begin(.drain, id)
    case .credit(let id, let bytes):
      begin(.credit, id)
      buffer.put(bytes)
    case .declined(let id): begin(.declined, id)
    case .answer(let id, let answer):
      begin(.answer, id)
      buffer.put(answer.code)
      buffer.put(text: answer.text)
      buffer.writeImmutableBuffer(answer.body)
    case .login(let user):
      begin(.login)
      buffer.put(text: user)
    }
    buffer.setInteger(UInt32(buffer.writerIndex - start - MemoryLayout<UInt32>.size), at: start, endianness: .little)
  }

  /// - Parameter frame: one whole frame, with its length.
  init(decoding frame: ByteBuffer, now: NIODeadline) throws(ForwardingViolation) {
    var rest = frame
    _ = try rest.take(UInt32.self)
    let kind = try rest.take(choice: Kind.self)
    let id = try rest.take(UInt64.self)
    switch kind {
    case .greeting, .listenerGreeting:
      let listener = kind == .greeting ? nil : try rest.takeText() ?? ""
      self = .greeting(
        try Greeting(
          clusterID: rest.takeText() ?? "", member: rest.takeText() ?? "", term: Term(rest.take(UInt64.self)),
          client: rest.takeAddress(), wantsLogin: rest.readInteger(as: UInt8.self) == 1, listener: listener))
    case .welcome: self = .welcome(try rest.take(choice: Welcome.self))
    case .open: self = .open(id, try rest.takeCall(now: now))
    case .message: self = .message(id, rest.slice())
    case .endOfRequest: self = .endOfRequest(id)
    case .cancel: self = .cancel(id)
    case .drain: self = .drain(id)
    case .credit: self = .credit(id, bytes: try rest.take(UInt32.self))
    case .declined: self = .declined(id)
    case .answer:
      self = .answer(
        id, try ForwardedAnswer(code: rest.take(UInt16.self), text: rest.takeText() ?? "", body: rest.slice()))
    case .login: self = .login(user: try rest.takeText())
    }
  }
}

extension ByteBuffer {
  /// A profile is sent as its position here.
  private static let profiles: [Identity.Profile] = [.client, .node, .admin]
  /// Stands for a missing time.
  private static let noTime = Int64.min

  fileprivate mutating func put(_ number: some FixedWidthInteger) { writeInteger(number, endianness: .little) }

  fileprivate mutating func take<Number: FixedWidthInteger>(_: Number.Type) throws(ForwardingViolation) -> Number {
    guard let number = readInteger(endianness: .little, as: Number.self) else { throw .init("a frame is too short") }
    return number
  }

  fileprivate mutating func take<Choice: RawRepresentable<UInt8>>(
    choice: Choice.Type
  ) throws(ForwardingViolation) -> Choice {
    let number = try take(UInt8.self)
    guard let choice = Choice(rawValue: number) else { throw .init("\(number) is an unknown \(Choice.self)") }
    return choice
  }

  fileprivate mutating func put(text: String?) {
    put(UInt32(text?.utf8.count ?? 0))
    writeString(text ?? "")
  }

  /// Returns nil for an empty text.
  fileprivate mutating func takeText() throws(ForwardingViolation) -> String? {
    guard let text = readString(length: Int(try take(UInt32.self))) else {
      throw .init("a text is longer than its frame")
    }
    return text.isEmpty ? nil : text
  }

  fileprivate mutating func put(address: SocketAddress?) {
    put(text: address?.ipAddress)
    put(UInt16(clamping: address?.port ?? 0))
  }

  fileprivate mutating func takeAddress() throws(ForwardingViolation) -> SocketAddress? {
    let host = try takeText()
    let port = try take(UInt16.self)
    guard let host else { return nil }
    guard let address = try? SocketAddress(ipAddress: host, port: Int(port)) else {
      throw .init("an address is not valid")
    }
    return address
  }

  private mutating func put(deadline: NIODeadline?, now: NIODeadline) {
    put(deadline.map { ($0 - now).nanoseconds } ?? Self.noTime)
  }

  private mutating func takeDeadline(now: NIODeadline) throws(ForwardingViolation) -> NIODeadline? {
    let left = try take(Int64.self)
    return left == Self.noTime ? nil : now + .nanoseconds(max(0, left))
  }

  private mutating func put(identity: Identity?) {
    put(text: identity?.subject.text)
    guard let identity else { return }
    put(UInt8(Self.profiles.firstIndex(of: identity.profile) ?? 0))
    put(identity.certifiedFrom ?? Self.noTime)
    put(text: identity.certificateSubject)
    put(text: identity.javaSubject)
  }

  private mutating func takeIdentity() throws(ForwardingViolation) -> Identity? {
    guard let subject = try takeText() else { return nil }
    let profile = Int(try take(UInt8.self))
    guard profile < Self.profiles.count,
      var identity = Identity(subject: Subject(subject), profile: Self.profiles[profile])
    else { throw .init("a caller is not valid") }
    let certifiedFrom = try take(Int64.self)
    identity.certifiedFrom = certifiedFrom == Self.noTime ? nil : certifiedFrom
    identity.certificateSubject = try takeText()
    identity.javaSubject = try takeText()
    return identity
  }

  fileprivate mutating func put(_ call: ForwardedCall, now: NIODeadline) {
    put(call.api.rawValue)
    put(text: call.target)
    put(identity: call.caller.identity)
    put(address: call.caller.address)
    put(text: call.caller.authority)
    put(deadline: call.caller.loginEnd, now: now)
    put(deadline: call.deadline, now: now)
    put(text: call.traceParent)
    put(text: call.traceState)
    put(UInt8(call.body == nil ? 0 : 1))
    if let body = call.body { writeImmutableBuffer(body) }
  }

  fileprivate mutating func takeCall(now: NIODeadline) throws(ForwardingViolation) -> ForwardedCall {
    var call = try ForwardedCall(
      take(choice: ForwardedCall.API.self), target: takeText() ?? "",
      caller: Caller(identity: takeIdentity(), address: takeAddress(), authority: takeText()), body: nil)
    call.caller.loginEnd = try takeDeadline(now: now)
    call.deadline = try takeDeadline(now: now)
    call.traceParent = try takeText()
    call.traceState = try takeText()
    if try take(UInt8.self) != 0 { call.body = slice() }
    return call
  }
}
