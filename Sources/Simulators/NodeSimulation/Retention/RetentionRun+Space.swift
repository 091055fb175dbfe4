import Broker
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// Records that compress as real ones do, and the space that the cluster takes for them.
extension RetentionRun {
  private static let recordsInBatch = 8
  /// A value has about 1,300 bytes then, and a batch is compressed four to eight times.
  private static let itemsInValue = 16
  private static let updatePerMille = 100

  /// Writes batches as a changelog of Kafka Streams does, in which few records update a key.
  func produceCompressed() throws {
    guard let topic = dice.pick(Self.topicNames.compactMap(model.topic)) else { return }
    try produce(batches: dice.within(1...6), to: topic, codec: pick([.gzip, .snappy, .lz4, .zstd]))
  }

  func produce(batches count: Int, to topic: Int, codec: TopicCodec) throws {
    guard let numbers = try serverTopic(topic)?.partitions else { return }
    let partition: Int = dice.below(numbers.count)
    for _ in 0..<count {
      let earlier = model.contents.topics[topic].partitions[partition].compactMap(\.content.key)
      let contents = (0..<Self.recordsInBatch).map { _ in
        let updated = dice.chance(perMille: Self.updatePerMille) ? dice.pick(earlier) : nil
        return RecordContent(key: updated ?? "order-\(nextSerial())", value: anyDocument())
      }
      var builder = TopicBatch.Builder()
      for content in contents { builder.append(content.record(at: Self.timestamp(at: model.time.now.trueTime))) }
      let batch = try builder.finish().compressed(with: codec)
      let replica = try site.leader().replica
      let place = "\(model.contents.topics[topic].name)/\(partition)"
      let isStored = try succeeds("produces \(batch.byteCount) bytes of \(codec) to \(place)", by: .admin) {
        _, _, done in
        replica.produce([TopicWrite(partition: numbers[partition], batch: batch)], trace: nil) {
          done($0.map { _ in }.mapError { .notWritten($0) })
        }
      }
      guard isStored else { return }
      model.append(compressed: contents, bytes: batch.byteCount, to: topic, partition: partition)
    }
  }

  private func anyDocument() -> String {
    let items = (0..<Self.itemsInValue).map { _ in
      #"{"article":\#(dice.within(100...999)),"state":"\#(pick(["open", "packed"]))","warehouse":"north","currency":"EUR","gift":false}"#
    }
    return #"{"serial":\#(nextSerial()),"items":[\#(items.joined(separator: ","))]}"#
  }

  /// Counts merged files and the entries with records. The other entries and the checkpoints would outweigh them in
  /// segments as small as the simulation's.
  func usedSpace() throws -> RetentionModel.UsedSpace {
    var used = RetentionModel.UsedSpace()
    for node in cluster.nodes {
      guard let log = node.server?.log else { continue }
      var bytes = try node.disk.names(inDirectory: Node.directory).filter { $0.hasSuffix(MergedFile.suffix) }
        .reduce(0) { $0 + (node.disk.content(of: "\(Node.directory)/\($1)")?.count ?? 0) }
      var next = log.start.nextIndex
      while next < log.flushedEnd.nextIndex {
        for entry in try log.read(from: next, maximumBytes: .max) {
          bytes += entry.kind == .records ? entry.byteCount : 0
          next = entry.index.advanced(by: 1)
        }
      }
      used.fullestDisk = max(used.fullestDisk, bytes)
    }
    if let store = site.services.store, let folder = cluster.archive?.folder {
      used.archivedFiles = try store.snapshot.list("\(folder)/files/").values.reduce(0) { $0 + Int($1) }
    }
    return used
  }
}
