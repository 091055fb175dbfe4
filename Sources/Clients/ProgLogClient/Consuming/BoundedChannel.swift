import Synchronization

/// Hands elements to a task, from another one or from several, and makes the senders wait while more than `limit` bytes
/// lie unread.
package final class BoundedChannel<Element: Sendable>: Sendable {
  private struct State {
    var elements: [Element] = []
    /// The total size of `elements`.
    var bytes = 0
    var end: Result<Void, any Error>?
    /// Waiting for space.
    var senders: [UInt64: CheckedContinuation<Void, Never>] = [:]
    var nextSender: UInt64 = 0
    var receiver: CheckedContinuation<Void, Never>?

    mutating func takeSenders() -> [CheckedContinuation<Void, Never>] {
      defer { self.senders = [:] }
      return Array(self.senders.values)
    }

    mutating func takeReceiver() -> CheckedContinuation<Void, Never>? {
      defer { self.receiver = nil }
      return self.receiver
    }
  }

  private let limit: Int
  private let state = Mutex(State())

  package init(limit: Int) {
    self.limit = limit
  }

  /// - Throws: `CancellationError` when the task is cancelled while it waits.
  package func send(_ element: Element, bytes: Int) async throws {
    try await self.send(contentsOf: [element], bytes: bytes)
  }

  /// The same for several at once, which have so many bytes in all.
  package func send(contentsOf elements: [Element], bytes: Int) async throws {
    while true {
      let (isSent, receiver) = self.state.withLock { state in
        guard state.bytes < self.limit else { return (false, nil as CheckedContinuation<Void, Never>?) }
        // A reader that keeps up gets the array itself, and no element is copied.
        if state.elements.isEmpty { state.elements = elements } else { state.elements += elements }
        state.bytes += bytes
        return (true, state.takeReceiver())
      }
      receiver?.resume()
      if isSent { return }
      try Task.checkCancellation()
      await self.waitForSpace()
    }
  }

  private func waitForSpace() async {
    let number = self.state.withLock { state in
      state.nextSender += 1
      return state.nextSender
    }
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let isNeedless = self.state.withLock { state in
          // Read under the lock: whoever cancels later finds the continuation.
          if state.bytes < self.limit || Task.isCancelled { return true }
          state.senders[number] = continuation
          return false
        }
        if isNeedless { continuation.resume() }
      }
    } onCancel: {
      self.state.withLock { $0.senders.removeValue(forKey: number) }?.resume()
    }
  }

  /// The sender's last word.
  package func finish(_ end: Result<Void, any Error>) {
    let receiver = self.state.withLock { state in
      state.end = end
      return state.takeReceiver()
    }
    receiver?.resume()
  }

  /// All that has been sent; waits while that is nothing. `nil` at the end.
  ///
  /// - Throws: what the channel was finished with, or `CancellationError`.
  package func receive() async throws -> [Element]? {
    while true {
      try Task.checkCancellation()
      let (elements, end, senders) = self.state.withLock { state in
        let elements = state.elements
        state.elements = []
        state.bytes = 0
        return (elements, state.end, state.takeSenders())
      }
      for sender in senders { sender.resume() }
      if !elements.isEmpty { return elements }
      if let end {
        try end.get()
        return nil
      }
      await withTaskCancellationHandler {
        await withCheckedContinuation { continuation in
          let isNeedless = self.state.withLock { state in
            if !state.elements.isEmpty || state.end != nil || Task.isCancelled { return true }
            state.receiver = continuation
            return false
          }
          if isNeedless { continuation.resume() }
        }
      } onCancel: {
        self.state.withLock { $0.takeReceiver() }?.resume()
      }
    }
  }
}
