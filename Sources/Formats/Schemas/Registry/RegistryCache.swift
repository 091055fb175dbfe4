/// Remembers schemas and failures, and decides when the registry is asked.
struct RegistryCache {
  typealias Instant = ContinuousClock.Instant

  enum Step {
    case use(Schema)
    case fetch
    case fail(RegistryFailure)
    /// The caller does not wait for a registry that has failed before.
    case failAndRetry(RegistryFailure)
  }

  /// Confluent's clients keep as many.
  static let maximumSchemas = 1000
  /// This counts the schemas' texts.
  static let maximumBytes = 32 << 20
  /// A failure is believed for this long.
  static let retryInterval = Duration.seconds(10)
  /// Binary data that begins with a zero looks like ever new IDs, and must not become a request for each record.
  static let maximumMisses = 100
  static let tooManyMisses = RegistryFailure(
    schema: "not looked up, because \(maximumMisses) other IDs have just failed")

  private var schemas: [SchemaRequest: (schema: Schema, bytes: Int)] = [:]
  private var bytes = 0
  private var misses: [SchemaRequest.Origin: [SchemaIdentifier: RegistryFailure]] = [:]
  private var missesExpire: Instant?
  private var retryAt: Instant?
  private var isRetrying = false
  private var hasReportedRights = false
  private(set) var problem: RegistryFailure?

  mutating func step(for request: SchemaRequest, at now: @autoclosure () -> Instant) -> Step {
    if let known = schemas[request.key] { return .use(known.schema) }
    let now = now()
    if let missesExpire, now >= missesExpire {
      misses = [:]
      self.missesExpire = nil
    }
    if let miss = misses[request.origin]?[request.identifier] { return .fail(miss) }
    if let problem, let retryAt {
      guard now >= retryAt, !isRetrying else { return .fail(problem) }
      isRetrying = true
      return .failAndRetry(problem)
    }
    guard misses[request.origin, default: [:]].count < Self.maximumMisses else {
      return .fail(Self.tooManyMisses)
    }
    return .fetch
  }

  /// The failure of the whole registry, while it is too fresh to ask again.
  func outage(at now: Instant) -> RegistryFailure? { retryAt.flatMap { now < $0 ? problem : nil } }

  mutating func endRetry() { isRetrying = false }

  mutating func store(
    _ result: Result<(schema: Schema, bytes: Int), RegistryFailure>, for request: SchemaRequest, at now: Instant
  ) {
    switch result {
    case .success(let entry):
      bytes += entry.bytes - (schemas.removeValue(forKey: request.key)?.bytes ?? 0)
      // Evicting at random needs no bookkeeping for each record.
      while schemas.count >= Self.maximumSchemas || bytes > Self.maximumBytes, let victim = schemas.randomElement() {
        bytes -= victim.value.bytes
        schemas[victim.key] = nil
      }
      schemas[request.key] = entry
    case .failure(let failure):
      guard failure.scope != .registry else { return }
      misses[request.origin, default: [:]][request.identifier] = failure
      missesExpire = missesExpire ?? now + Self.retryInterval
    }
  }

  /// Takes note of how a lookup ended.
  ///
  /// - Parameter wasSlow: a retry that took longer than the timeout does not make callers wait again.
  /// - Returns: the message to report, if the problem is new.
  mutating func note(_ failure: RegistryFailure?, wasSlow: Bool = false, at now: Instant) -> String? {
    if let failure, failure.scope == .registry {
      defer { retryAt = now + Self.retryInterval }
      problem = failure
      return retryAt == nil ? failure.description : nil
    }
    if wasSlow { return nil }
    retryAt = nil
    problem = failure?.scope == .rights ? failure : nil
    guard let problem, !hasReportedRights else { return nil }
    hasReportedRights = true
    return problem.description
  }
}
