import LogFormat

/// Lets the requests of a connection share one confirmation of the log's end. It is a value.
///
/// Requests begin one after the other, and librdkafka sends one for each partition, so each would wait for its own round to a quorum.
/// A confirmation covers all that was acknowledged before it was asked for, and so serves every request that had arrived by then.
struct SharedConfirmation {
  struct Question {
    fileprivate let arrived: UInt64
    fileprivate let term: Term
  }

  private var arrived: UInt64 = 0
  private var begun: UInt64 = 0
  private var answered: Question?
  /// The connection reads ahead meanwhile, so that the next confirmation covers many requests.
  private(set) var isAsking = false

  mutating func requestArrived() { arrived += 1 }

  /// - Parameter mayWrite: the client expects later requests to see what this one does, so they need a new confirmation.
  mutating func requestBegan(mayWrite: Bool) {
    begun += 1
    if mayWrite { answered = nil }
  }

  /// Tells whether the request that began last needs no confirmation of its own.
  func coversRequest(in term: Term) -> Bool { answered.map { $0.term == term && begun <= $0.arrived } ?? false }

  mutating func ask(in term: Term) -> Question {
    isAsking = true
    return Question(arrived: arrived, term: term)
  }

  mutating func answer(_ question: Question, isConfirmed: Bool) {
    isAsking = false
    answered = isConfirmed ? question : nil
  }
}
