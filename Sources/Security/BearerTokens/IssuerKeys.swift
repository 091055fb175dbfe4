import Basics
import CoreMetrics
package import Logging
import NIOCore
import Synchronization

/// Keeps an issuer's keys up to date: reads them periodically, and when a token names one that is unknown. If that fails, the last good
/// ones stay. From any thread.
package final class IssuerKeys: Sendable {
  /// The maximum size of a JWKS. A key takes 2 KiB with its certificates.
  package static let maximumBytes = 256 << 10
  /// A waiting gRPC call may hold a megabyte of its request.
  static let maximumWaiting = 128

  private struct State {
    var keys = SigningKeys()
    /// The JSON from which `keys` were parsed.
    var json: [UInt8]?
    /// Counts the changes of `keys`.
    var generation = 0
    /// The time of the last read, or nil if it failed or there was none.
    var succeededAt: ContinuousClock.Instant?
    /// Each learns whether the read succeeded.
    var waiting: [CheckedContinuation<Bool, Never>] = []
    var isStopped = false
    var throttle = LogThrottle(interval: .minutes(1))
  }

  private let name: String
  private let read: @Sendable () async throws(KeysError) -> [UInt8]
  private let refreshInterval: Duration
  private let pause: Duration
  private let logger: Logger
  private let state = Mutex(State())
  private let requests = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
  private let failures = Counter(label: "proglog_token_keys_failed_reloads_total")
  private let usable = Gauge(label: "proglog_token_keys")

  /// - Parameter pause: between two reads, so that strangers with invented key IDs cannot flood the issuer.
  package init(
    name: String, refreshInterval: Duration, pause: Duration = .seconds(5), logger: Logger,
    read: @escaping @Sendable () async throws(KeysError) -> [UInt8]
  ) {
    (self.name, self.refreshInterval, self.pause, self.logger, self.read) = (name, refreshInterval, pause, logger, read)
    usable.record(0)
  }

  /// Throws unless a JWKS has a usable key.
  package static func check(_ json: [UInt8]) async throws(KeysError) {
    let keys = await SigningKeys(try KeySet(json))
    guard keys.count == 0 else { return }
    throw KeysError(description: (["there is no usable key"] + keys.ignored).joined(separator: "; "))
  }

  var generation: Int { state.withLock { $0.generation } }

  /// The keys to verify a token with. Waits for the next read if its key is not among them.
  func keys(including id: String?) async throws(TokenRefusal) -> (keys: SigningKeys, generation: Int) {
    let current = state.withLock { ($0.keys, $0.generation) }
    if current.0.has(id) { return current }
    guard await waitForRead(since: current.1) else {
      throw TokenRefusal(.unavailable, "the server cannot get the token's key from the issuer now; try again")
    }
    return state.withLock { ($0.keys, $0.generation) }
  }

  private func waitForRead(since generation: Int) async -> Bool {
    await withCheckedContinuation { waiter in
      state.withLock { state in
        guard state.generation == generation else { return waiter.resume(returning: true) }
        guard !state.isStopped, state.waiting.count < Self.maximumWaiting else {
          return waiter.resume(returning: false)
        }
        state.waiting.append(waiter)
        requests.continuation.yield()
      }
    }
  }

  /// Reads the keys, until it is cancelled.
  package func run() async {
    await withTaskGroup { tasks in
      tasks.addTask { await self.requestWhenDue() }
      for await _ in requests.stream {
        await refresh()
        // A cancelled stream still delivers the request that it has buffered.
        do { try await Task.sleep(for: pause) } catch { break }
      }
    }
    state.withLock { state in
      state.isStopped = true
      for waiter in exchange(&state.waiting, with: []) { waiter.resume(returning: false) }
    }
  }

  private func requestWhenDue() async {
    repeat {
      let age = state.withLock { $0.succeededAt }.map { ContinuousClock.now - $0 }
      if age ?? refreshInterval >= refreshInterval { requests.continuation.yield() }
    } while (try? await Task.sleep(for: min(pause, refreshInterval))) != nil
  }

  private func refresh() async {
    // Those who come later may have a key that is newer than what this read finds.
    var answered = state.withLock { $0.waiting.count }
    var isSuccess = true
    do throws(KeysError) {
      let json = try await read()
      if state.withLock({ $0.json != json }) {
        replace(by: await SigningKeys(try KeySet(json)), from: json)
        answered = .max
      }
    } catch {
      isSuccess = false
      if !Task.isCancelled { report(error) }
    }
    let hasRecovered = state.withLock { [answered, isSuccess] state in
      let hasRecovered = isSuccess && state.succeededAt == nil && answered != .max
      state.succeededAt = isSuccess ? .now : nil
      if isSuccess { state.throttle.reset() }
      for waiter in state.waiting.prefix(answered) { waiter.resume(returning: isSuccess) }
      state.waiting = Array(state.waiting.dropFirst(answered))
      return hasRecovered
    }
    if hasRecovered { logger.notice("keys for tokens can be read again", metadata: ["jwks": "\(name)"]) }
  }

  private func replace(by keys: SigningKeys, from json: [UInt8]) {
    state.withLock { ($0.keys, $0.json, $0.generation) = (keys, json, $0.generation + 1) }
    usable.record(keys.count)
    var metadata: Logger.Metadata = ["jwks": "\(name)", "keys": "\(keys.count)"]
    if !keys.ignored.isEmpty { metadata["ignored"] = "\(keys.ignored.joined(separator: "; "))" }
    if keys.count == 0 {
      logger.error("the issuer has no usable key: all tokens are refused", metadata: metadata)
    } else {
      logger.log(level: keys.ignored.isEmpty ? .info : .warning, "keys for tokens read", metadata: metadata)
    }
  }

  private func report(_ error: KeysError) {
    failures.increment()
    let (isDue, count) = state.withLock { ($0.throttle.admit(at: .now()) != nil, $0.keys.count) }
    guard isDue else { return }
    logger.error(
      "keys for tokens not read: \(count > 0 ? "keeping the current ones" : "no token can be checked")",
      metadata: ["jwks": "\(name)", "error": "\(error)"])
  }
}
