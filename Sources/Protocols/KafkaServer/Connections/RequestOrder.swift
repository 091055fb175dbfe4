import DequeModule

/// The order of a connection's requests: each begins once the one before it has its position in the log, and they are answered as they came,
/// though a later one may be done first. A value.
struct RequestOrder<Answer> {
  private enum State {
    /// Until the next one may begin.
    case begun
    case handedOver
    case answered(Answer)
  }

  /// The maximum total size of unanswered requests. At least one request can always begin.
  static var maximumBytes: Int { 4 << 20 }

  private var requests: Deque<(state: State, bytes: Int)> = []
  /// The number of the oldest request in `requests`.
  private var first: UInt64 = 0
  private(set) var bytes = 0

  var isEmpty: Bool { requests.isEmpty }

  /// Whether the next one may begin.
  var isOpen: Bool {
    guard let last = requests.last else { return true }
    if case .begun = last.state { return false }
    return bytes < Self.maximumBytes
  }

  /// - Returns: its number.
  mutating func begin(bytes: Int) -> UInt64 {
    precondition(isOpen, "a request began before its time")
    requests.append((.begun, bytes))
    self.bytes += bytes
    return first + UInt64(requests.count - 1)
  }

  mutating func handOver(_ number: UInt64) {
    guard let index = index(of: number), case .begun = requests[index].state else { return }
    requests[index].state = .handedOver
  }

  /// - Returns: the answers that can be sent now, in their order.
  mutating func answer(_ number: UInt64, _ answer: Answer) -> [Answer] {
    guard let index = index(of: number) else { return [] }
    requests[index].state = .answered(answer)
    var ready: [Answer] = []
    while case .answered(let answer)? = requests.first?.state {
      ready.append(answer)
      bytes -= requests.removeFirst().bytes
      first += 1
    }
    return ready
  }

  private func index(of number: UInt64) -> Int? {
    guard number >= first, number - first < UInt64(requests.count) else { return nil }
    return Int(number - first)
  }
}
