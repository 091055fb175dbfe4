import FuzzSupport
import NIOCore

@testable import LogFormat

extension FuzzTarget {
  /// A byte that says where copying begins, and a batch of another cluster. Its checksum is made right.
  static let foreignBatch = FuzzTarget(
    "foreign-batch", maximumBytes: 512,
    seeds: {
      var builder = TopicBatch.Builder(producer: TopicProducer(id: 1, epoch: 0, sequence: 0))
      for key in ["a", "b", "c"] { builder.append(key: ByteBuffer(string: key), value: nil, timestamp: Samples.time) }
      let batch = builder.finish()
      let batches = [
        batch, batch.transactional, try batch.compressed(with: .gzip), TopicBatch(covering: Offset(0)..<Offset(9)),
      ]
      return batches.map { [1] + Array(buffer: $0.buffer) }
    },
    run: { input in
      guard let first = input.first, input.count > TopicBatch.headerBytes else { return false }
      var bytes = ByteBuffer(bytes: input.dropFirst())
      TopicBatch.seal(&bytes)
      guard let batch = try? ForeignBatch(from: &bytes) else { return false }
      _ = batch.marker
      var next = max(batch.offsets.lowerBound, Offset(UInt64(first)))
      guard let stored = try? batch.storable(from: next) else { return false }
      for kept in stored {
        var bytes = kept.buffer
        try require(try TopicBatch(decoding: &bytes, mayHaveHoles: true) == kept, "a log could not read a batch back")
        try require(next <= kept.baseOffset && kept.nextOffset <= batch.offsets.upperBound, "a batch has other offsets")
        next = kept.nextOffset
      }
      return true
    })
}
