/// What a reader sees of transactions.
package enum Isolation: Sendable {
  /// Every record, as soon as a quorum has it.
  case readUncommitted
  /// Nothing from the first open transaction on, and nothing that was aborted.
  case readCommitted
}
