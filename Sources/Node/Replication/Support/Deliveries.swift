import DequeModule

/// Callbacks that wait until the core's actions are carried out, because a caller may respond with another request. Confined to the
/// replica's event loop.
final class Deliveries {
  /// A struct, because a collection wraps each closure that it is given in another, which is an allocation.
  private struct Delivery {
    let body: () -> Void
  }

  private var queue: Deque<Delivery> = []
  private var isRunning = false

  func add(_ body: @escaping () -> Void) { queue.append(Delivery(body: body)) }

  /// In their order, also when one of them leads to others.
  func run() {
    guard !isRunning else { return }
    isRunning = true
    while let delivery = next() { delivery.body() }
    isRunning = false
  }

  /// A delivery may add others. Inlined into the loop, Swift 6.3's optimizer lets the access that takes one out last as long as the
  /// loop's body, and the check of exclusive access ends the process.
  @inline(never) private func next() -> Delivery? { queue.popFirst() }
}
