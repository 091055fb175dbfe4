import FuzzSupport
import KafkaProtocol
import LogFormat
import NIOCore

@testable import KafkaServer

extension FuzzTarget {
  /// The body of a ShareFetch of version 2, through the checks of its acknowledgements.
  static let shareFetch = FuzzTarget(
    "share-fetch", maximumBytes: 512,
    seeds: {
      var (request, writer) = (ShareFetchRequest(), FieldWriter(version: 2, isFlexible: true))
      (request.group, request.member, request.sessionEpoch) = ("jobs", "worker", 1)
      let batches: [ShareFetchRequest.AcknowledgementBatch] = [
        .init(0...9, [.accept]), .init(10...13, [.accept, .gap, .release, .reject]),
      ]
      request.topics = [.init(id: .none, partitions: [.init(index: 0, acknowledgements: batches)])]
      try writer.code(&request)
      return [Array(writer.finish().joined().readableBytesView)]
    },
    run: { input in
      guard let request = try? ShareFetchRequest(decoding: ByteBuffer(bytes: input), version: 2) else { return false }
      do { try request.check(isFetch: true) } catch { return false }
      for partition in request.topics.flatMap({ $0.partitions }) {
        guard let verdicts = try? partition.acknowledgements.verdicts(renews: request.renews) else { return false }
        var (end, covered, named) = (UInt64(0), UInt64(0), UInt64(0))
        for (offsets, _) in verdicts {
          try require(offsets.lowerBound.rawValue >= end && !offsets.isEmpty, "verdicts overlap, or one is empty")
          end = offsets.upperBound.rawValue
          covered += end - offsets.lowerBound.rawValue
        }
        for batch in partition.acknowledgements { named += UInt64(batch.lastOffset - batch.firstOffset) + 1 }
        try require(covered == named, "the verdicts have other offsets than the request")
      }
      return true
    })
}
