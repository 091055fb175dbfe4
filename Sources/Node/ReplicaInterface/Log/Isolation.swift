/// The visibility of transactional records to a reader.
package enum Isolation: Sendable {
  /// Every record, as soon as a quorum has it.
  case readUncommitted
  /// Nothing from the first open transaction on, and nothing that was aborted.
  case readCommitted
}
