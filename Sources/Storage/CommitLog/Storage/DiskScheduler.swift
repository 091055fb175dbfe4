import NIOCore
import Synchronization

/// The shell of ``BackgroundWindow``: makes the threads of one volume wait for their turn.
final class DiskScheduler: Sendable {
  private struct State {
    var window = BackgroundWindow()
    var hasWaiter = false
  }

  private let state = Mutex(State())
  /// Only its holder asks the window, so that threads are admitted in the order of their arrival.
  private let turnstile = Mutex(())
  private let changed = Semaphore()
  /// On overlayfs the kernel calls no page cached, and on ZFS only those of mapped files. Reads wait once it has called
  /// one cached, and until it denies one that was just read.
  let seesPageCache = Atomic(false)

  var yields: Bool { state.withLock { $0.window.yields(at: .now()) } }

  func note(_ work: BackgroundWork, isOverdue: Bool) {
    change { window in
      if isOverdue { window.overdue.insert(work) } else { window.overdue.remove(work) }
    }
  }

  /// Runs I/O for which producers wait.
  func foreground(_ body: () throws(LogError) -> Void) throws(LogError) {
    change { $0.beginSync() }
    defer { change { $0.endSync(at: .now()) } }
    try body()
  }

  /// Passes the ranges to `body` in as many rounds as the window requires. It must return when their I/O has ended.
  func background(
    _ ranges: [FileRange], _ body: (ArraySlice<FileRange>) throws(LogError) -> Void
  ) throws(LogError) {
    var rest = ranges[...]
    let began = NIODeadline.now()
    while !rest.isEmpty {
      let round = rest.prefix(awaitTurn(for: rest, began: began))
      rest = rest.dropFirst(round.count)
      let start = NIODeadline.now()
      defer { change { $0.finish(cost: round.reduce(0) { $0 + $1.cost }, after: .now() - start) } }
      try body(round)
    }
  }

  private func awaitTurn(for ranges: ArraySlice<FileRange>, began: NIODeadline) -> Int {
    turnstile.withLock { _ in
      let since = NIODeadline.now()
      while true {
        let now = NIODeadline.now()
        let count = state.withLock { state in
          let count = state.window.admit(ranges.lazy.map(\.cost), began: began, waitingSince: since, now: now)
          state.hasWaiter = count == 0
          return count
        }
        if count > 0 { return count }
        _ = changed.wait(nanoseconds: Int((since + BackgroundWindow.longestWait - now).nanoseconds))
      }
    }
  }

  private func change(_ body: (inout BackgroundWindow) -> Void) {
    let hadWaiter = state.withLock { state in
      body(&state.window)
      return exchange(&state.hasWaiter, with: false)
    }
    if hadWaiter { changed.post() }
  }
}
