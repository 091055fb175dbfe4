/// Names one wait, so that it can be cancelled.
package struct ReadWaiter: Sendable, Hashable {
  package var number: UInt64

  package init(number: UInt64) {
    self.number = number
  }
}
