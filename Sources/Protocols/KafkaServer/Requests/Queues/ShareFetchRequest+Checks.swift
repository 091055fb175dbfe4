import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore

extension ShareFetchRequest {
  /// Kafka's limit, which is the length of a UUID.
  private static let maximumMemberLength = 36

  /// Makes the checks that fail the whole request, and need no session.
  ///
  /// - Parameter isFetch: false: the request came as a ShareAcknowledge.
  func check(isFetch: Bool) throws(KafkaFailure) {
    guard let member, (1...Self.maximumMemberLength).contains(member.utf16.count) else {
      throw KafkaFailure(.invalidRequest, "the member ID must have 1 to \(Self.maximumMemberLength) characters")
    }
    if renews, (maximumBytes, minimumBytes, maximumRecords, maximumWaitMilliseconds) != (0, 0, 0, 0) {
      throw KafkaFailure(.invalidRequest, "a renewal must have 0 as MaxBytes, MinBytes, MaxRecords and MaxWaitMs")
    }
    var types = 0
    for topic in topics {
      for partition in topic.partitions {
        types = partition.acknowledgements.reduce(types) { $0 + max(1, $1.types.readableBytes) }
      }
    }
    // They are decoded as bytes, so the decoder's limit for lists has not counted them.
    guard types <= FieldReader.maximumElements else {
      throw KafkaFailure(.invalidRequest, "a request may have \(FieldReader.maximumElements) acknowledgements at most")
    }
    guard sessionEpoch == Self.openingEpoch else { return }
    guard isFetch else { throw KafkaFailure(.invalidShareSessionEpoch, "only a ShareFetch can open a share session") }
    guard types == 0 else { throw KafkaFailure(.invalidRequest, "a new share session has no records to acknowledge") }
  }
}

extension [ShareFetchRequest.AcknowledgementBatch] {
  typealias Verdict = (offsets: Range<Offset>, kind: AcknowledgementKind)

  /// Checks the acknowledgements of one partition, and joins neighbors of the same kind.
  ///
  /// - Parameter renews: whether the request says that it has renewals.
  func verdicts(renews: Bool) throws(KafkaFailure) -> [Verdict] {
    var (verdicts, previous) = ([Verdict](), Int64(-1))
    for batch in self {
      func invalid(_ problem: String) -> KafkaFailure {
        KafkaFailure(.invalidRequest, "the acknowledgement of \(batch.firstOffset) to \(batch.lastOffset) \(problem)")
      }
      guard previous < batch.firstOffset, batch.firstOffset <= batch.lastOffset, batch.lastOffset < .max else {
        throw invalid("is out of order: offsets must ascend from 0, and each may be named once")
      }
      previous = batch.lastOffset
      let (length, types) = (Int(batch.lastOffset - batch.firstOffset) + 1, batch.types.readableBytesView)
      guard types.count == 1 || types.count == length else {
        throw invalid("has \(types.count) types: it needs one, or one for each offset")
      }
      var start = Offset(UInt64(batch.firstOffset))
      for number in types {
        guard let type = ShareFetchRequest.AcknowledgeType(rawValue: number), type != .renew || renews else {
          throw invalid("has type \(number): the types are 0 to 3, and 4 with IsRenewAck")
        }
        let (end, kind) = (start.advanced(by: types.count == 1 ? length : 1), AcknowledgementKind(type))
        if let last = verdicts.last, last.offsets.upperBound == start, last.kind == kind {
          verdicts[verdicts.count - 1].offsets = last.offsets.lowerBound..<end
        } else {
          verdicts.append((start..<end, kind))
        }
        start = end
      }
    }
    return verdicts
  }
}

extension AcknowledgementKind {
  fileprivate init(_ type: ShareFetchRequest.AcknowledgeType) {
    switch type {
    case .accept: self = .accept
    // Each acquired offset has a record. A client that has found none has missed it, and it must not be lost.
    case .release, .gap: self = .release(delayMilliseconds: nil)
    case .reject: self = .reject
    case .renew: self = .renew
    }
  }
}
