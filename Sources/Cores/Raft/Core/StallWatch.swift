/// Notices when this node's disk completes none of the writes that wait for it.
///
/// It adds up the time between events instead of reading the clock once, and counts a long gap only in part. A process that was
/// paused would otherwise blame its disk, before it has seen the completion that is already in its queue.
struct StallWatch: Hashable, Sendable {
  private var waited = Duration.zero
  private(set) var isStalled = false

  /// - Returns: whether the disk counts as stalled from now on.
  mutating func wait(for elapsed: Duration, _ settings: Settings) -> Bool {
    // This runs for each event, and dividing a duration is slow.
    waited += elapsed + elapsed <= settings.diskTimeout ? elapsed : settings.diskTimeout / 2
    return waited >= settings.diskTimeout * 2 && declareStall()
  }

  /// - Returns: false if the stall is known already.
  mutating func declareStall() -> Bool { !exchange(&isStalled, with: true) }

  /// - Returns: whether this ends a stall.
  mutating func completed() -> Bool {
    defer { self = StallWatch() }
    return isStalled
  }
}
