/// An answer that all open pages share for a while, so that the servers are not asked once for each.
actor SharedAnswer<Value: Sendable> {
  private let lifetime: Duration
  private var last: (result: Result<Value, any Error>, until: ContinuousClock.Instant)?
  private var question: Task<Value, any Error>?

  /// - Parameter lifetime: how long an answer or a failure is repeated.
  init(lifetime: Duration) {
    self.lifetime = lifetime
  }

  func value(asking ask: @escaping @Sendable () async throws -> Value) async throws -> Value {
    if let last, .now < last.until { return try last.result.get() }
    if let question { return try await question.value }
    // Unstructured, because other pages wait for it when the one that asked has gone.
    let question = Task { try await ask() }
    self.question = question
    let result = await question.result
    (self.question, self.last) = (nil, (result, .now + self.lifetime))
    return try result.get()
  }
}
