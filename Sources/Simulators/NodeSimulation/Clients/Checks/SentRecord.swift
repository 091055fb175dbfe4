import LogFormat
import NIOCore
import ReplicatedState

/// A record that a producer has made, and what is known of its fate.
final class SentRecord: CustomStringConvertible {
  /// Unique in a run, and ascending in the order in which records are made.
  let id: Int
  let partition: PartitionKey
  let key: UInt8?
  let isTombstone: Bool
  /// Records of one idempotent producer share it; nil: no order is promised.
  let producer: Int64?
  let transaction: SentTransaction?
  let sentAt: NIODeadline
  /// The end of the partition, as far as clients knew it when the record was made.
  let minimumOffset: Int64
  /// From an acknowledgement or a read.
  var offset: Int64?
  var isRefused = false
  /// The only offset that the record may get, if its append is conditional.
  var expectedOffset: Int64?

  init(
    id: Int, partition: PartitionKey, key: UInt8?, isTombstone: Bool, producer: Int64?, transaction: SentTransaction?,
    sentAt: NIODeadline, minimumOffset: Int64
  ) {
    (self.id, self.partition, self.key, self.isTombstone) = (id, partition, key, isTombstone)
    (self.producer, self.transaction, self.sentAt, self.minimumOffset) = (producer, transaction, sentAt, minimumOffset)
  }

  var isAborted: Bool { transaction?.isCommitted == false }
  var isCommitted: Bool { transaction.map { $0.isCommitted == true } ?? true }

  var description: String { "record \(id)\(transaction.map { " of \($0)" } ?? "")" }

  var encoded: TopicRecord { TopicRecord(id: id, key: key, isTombstone: isTombstone) }
}

final class SentTransaction: CustomStringConvertible {
  let description: String
  /// Whether EndTxn was sent to commit it. No reader may see it before.
  var isCommitRequested = false
  private var outcome: (isCommitted: Bool, evidence: String)?

  init(_ description: String) { self.description = description }

  /// nil: nobody knows yet.
  var isCommitted: Bool? { outcome?.isCommitted }

  /// All evidence of a transaction's outcome has to agree: EndTxn's answer, each of its records, and its offsets.
  func resolve(isCommitted: Bool, _ reporter: CheckReporter, because evidence: @autoclosure () -> String) {
    reporter.require(
      !isCommitted || isCommitRequested, "nothing aborted or open is read",
      "\(evidence()), but nobody asked to commit \(self)")
    guard let outcome else { return outcome = (isCommitted, evidence()) }
    reporter.require(
      outcome.isCommitted == isCommitted, "transactions are atomic", "\(self): \(outcome.evidence), but \(evidence())")
  }
}

extension TopicRecord {
  /// The ID is the value, or a header of a tombstone.
  init(id: Int, key: UInt8? = nil, isTombstone: Bool = false) {
    let bytes = ByteBuffer(integer: UInt32(id))
    self.init(
      key: key.map { ByteBuffer(integer: $0) }, value: isTombstone ? nil : bytes,
      headers: isTombstone ? [Header(name: "id", value: bytes)] : [], timestamp: Timestamp(milliseconds: Int64(id)))
  }

  var id: Int? {
    var bytes = value ?? headers.first?.value
    return bytes?.readInteger(as: UInt32.self).map { Int($0) }
  }
}
