import DequeModule
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Bounds the reads of all queues, and the memory of what they have read. It runs on the log's event loop.
final class QueueReads {
  /// A window that is kept for further workers. Its reader owns it, and the budget may empty it.
  final class Slot {
    fileprivate(set) var window: QueueWindow?
    let expiry: NIODeadline
    fileprivate let number: Int

    fileprivate init(_ window: QueueWindow, expiry: NIODeadline, number: Int) {
      (self.window, self.expiry, self.number) = (window, expiry, number)
    }
  }

  private struct Lane {
    var running = 0
    /// There is at most one for each reader and each of its two kinds of reads.
    var waiting: Deque<() -> Void> = []
  }

  /// As much as consumers have for reading ahead.
  private static let maximumBytes = 64 << 20
  /// Each read brings about 1 MiB.
  private static let readsAtOnce = 8

  private let capacityBytes: Int
  /// The oldest is first.
  private var slots: Deque<Slot> = []
  private var (byteCount, lastNumber) = (0, 0)
  /// Reads from object storage have their own lane, so that its outage does not stop the other queues.
  private var lanes = [Lane(), Lane()]

  init(share: MemoryShare) { capacityBytes = share.of(Self.maximumBytes) }

  /// - Parameter read: calls its argument once, in a later turn, when it has ended.
  func whenFree(isStored: Bool, _ read: @escaping (_ done: @escaping () -> Void) -> Void) {
    let lane = isStored ? 1 : 0
    let start = { [self] in
      read { [self] in
        if let next = lanes[lane].waiting.popFirst() { next() } else { lanes[lane].running -= 1 }
      }
    }
    guard lanes[lane].running < Self.readsAtOnce else { return lanes[lane].waiting.append(start) }
    lanes[lane].running += 1
    start()
  }

  func keep(_ window: QueueWindow, until expiry: NIODeadline) -> Slot {
    lastNumber += 1
    byteCount += window.byteCount
    let slot = Slot(window, expiry: expiry, number: lastNumber)
    slots.append(slot)
    return slot
  }

  func drop(_ slot: Slot) {
    guard let window = slot.window.take() else { return }
    byteCount -= window.byteCount
    slots.remove(at: slots.sortedIndex { $0.number < slot.number })
  }

  /// Call it after the waiting workers were served, so that every read is used at least once.
  func trim() {
    while byteCount > capacityBytes, let oldest = slots.first { drop(oldest) }
  }
}
