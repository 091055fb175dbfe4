import Broker
import LogFormat
import NIOCore
import ReplicaInterface

/// Finds the leader epoch in which an offset was written. It runs on the log's event loop.
///
/// Only the batches have their epochs. Monitors ask for the starts of all partitions again and again, so each
/// partition's last result is kept.
final class OffsetEpochs {
  /// Kafka's word for an epoch that is not known. Clients then do not validate their position.
  static let unknown: Int32 = -1
  /// As many as a cluster has partitions. Beyond that, some results are of deleted ones.
  private static let maximumResults = 65_536

  /// The reads that are left to one request. It reads one partition after another, and would time out with thousands after a restart.
  final class Allowance {
    fileprivate var diskReads = 256
  }

  private let catalog: Catalog
  private var results: [PartitionNumber: (offset: Offset, epoch: Int32)] = [:]

  init(_ catalog: Catalog) { self.catalog = catalog }

  /// An offset is of use without its epoch, so this neither fails nor waits for object storage.
  ///
  /// - Parameter term: the epoch of the records that are still to come.
  func find(
    _ offset: Offset, in number: PartitionNumber, term: Int32, _ allowance: Allowance, _ done: @escaping (Int32) -> Void
  ) {
    let partition = catalog.partition(number, .readUncommitted)
    guard let end = partition.highWatermark, offset < end else { return done(term) }
    if let known = results[number], known.offset == offset { return done(known.epoch) }
    func finish(_ batches: [StoredRecords]) {
      guard let epoch = batches.first?.leaderEpoch else { return done(Self.unknown) }
      if results.count > Self.maximumResults { results = [:] }
      results[number] = (offset, epoch)
      done(epoch)
    }
    // The smallest limit gives one batch.
    if let batches = partition.readCached(from: offset, maximumBytes: 1) { return finish(batches) }
    guard !partition.isStored(offset), allowance.diskReads > 0 else { return done(Self.unknown) }
    allowance.diskReads -= 1
    partition.read(from: offset, maximumBytes: 1).assumeIsolated().whenComplete { finish((try? $0.get()) ?? []) }
  }
}
