package import LogFormat
import NIOCore
package import ReplicaInterface

/// One request's reads of records that are not in memory. A partition that needs object storage is postponed, so that the others are
/// served meanwhile. The caller tells its partitions apart by an index. Use it on the event loop.
package final class BacklogRequest {
  package enum Outcome {
    /// The list is empty if the partition no longer has the offset.
    case batches([StoredSpan])
    /// The records are being loaded. A load that outlasts the request still fills the cache for the next one.
    case postponed
    case failed(any Error)
  }

  /// The partitions of one request that wait for object storage. Many more would push each other out of the cache before they are read.
  private static let maximumLoads = 32

  /// A switch to a reading thread and back costs as much as copying this. Partitions with less are read together.
  private static let smallReadBytes = 128 << 10
  /// Reads that share a thread's turn end once they have this much, or have been through so many partitions.
  private static let gatheredBytes = 1 << 20
  private static let gatheredPartitions = 64

  private let reader: BacklogReader
  /// The batches of partitions whose turn in the request is about to come.
  private var gathered: [Int: (offset: Offset, batches: [StoredSpan])] = [:]
  private var wasSmall = false
  private let resume: ([Int]) -> Void
  private var loadCount = 0
  /// The partitions that are postponed until one of the loads ends.
  private var queued: [Int] = []

  /// - Parameter resume: gets the postponed partitions that are worth reading again.
  package init(of reader: BacklogReader, resume: @escaping ([Int]) -> Void) {
    self.reader = reader
    self.resume = resume
  }

  /// Postpones a partition without reading it, if it may need a load and the request has enough of them.
  ///
  /// - Returns: whether it was postponed.
  package func postponeIfBusy(_ partition: Partition, index: Int, at offset: Offset) -> Bool {
    guard loadCount >= Self.maximumLoads, partition.isStored(offset) else { return false }
    queued.append(index)
    return true
  }

  /// The memory that the next ``read(_:index:space:following:completion:)`` may need for other partitions.
  package var extraBytes: Int { wasSmall || !gathered.isEmpty ? Self.gatheredBytes : 0 }

  /// If a load ends at once, the partition is resumed before `completion` runs. So the caller sets it aside before this call.
  ///
  /// - Parameters:
  ///   - space: the bytes that the whole answer can still take.
  ///   - following: returns the partition with a later index, or nil if that will not be read.
  package func read(
    _ wanted: BacklogReader.Position, index: Int, space: Int, following: (Int) -> BacklogReader.Position?,
    completion: @escaping (Outcome) -> Void
  ) {
    guard wasSmall, gathered[index] == nil, wanted.partition.mayReadAhead(at: wanted.offset),
      !reader.hasReadAhead(wanted)
    else { return read(wanted, index: index, completion) }
    // Partitions that were read ahead may fill the answer before those behind them get their turn.
    let others = (index + 1..<index + Self.gatheredPartitions)
      .compactMap { later in following(later).map { (index: later, position: $0) } }
      .prefix { !reader.hasReadAhead($0.position) }
      .filter { _, next in next.partition.mayReadAhead(at: next.offset) && !next.partition.isCached(next.offset) }
    let all = [(index: index, position: wanted)] + others
    let reads = all.map(\.position).map {
      PartitionRead($0.partition.number, from: $0.offset, maximumBytes: $0.maximumBytes)
    }
    let results = wanted.partition.log.loadedBatches(of: reads, totalBytes: min(space, Self.gatheredBytes))
    results.assumeIsolated().whenComplete { [self] result in
      gathered = [:]
      for (read, batches) in zip(all, (try? result.get()) ?? []) {
        gathered[read.index] = (read.position.offset, batches)
      }
      // If it has failed, a read of its own finds out why.
      read(wanted, index: index, completion)
    }
  }

  private func batches(at wanted: BacklogReader.Position, index: Int) -> EventLoopFuture<[StoredSpan]> {
    let partition = wanted.partition
    guard let (offset, batches) = gathered.removeValue(forKey: index), offset == wanted.offset else {
      return reader.read(partition, from: wanted.offset, maximumBytes: wanted.maximumBytes)
    }
    return partition.markingAborted(partition.log.environment.eventLoop.makeSucceededFuture(batches), from: offset)
  }

  private func read(_ wanted: BacklogReader.Position, index: Int, _ completion: @escaping (Outcome) -> Void) {
    batches(at: wanted, index: index).assumeIsolated().whenComplete { [self] result in
      switch result {
      case .success(let batches):
        wasSmall = batches.reduce(0) { $0 + $1.byteCount } < Self.smallReadBytes
        completion(.batches(batches))
      case .failure(let miss as RemoteMiss):
        loadCount += 1
        miss.finished.assumeIsolated().whenComplete { [weak self] _ in self?.loadEnded(for: index) }
        completion(.postponed)
      case .failure(let error): completion(.failed(error))
      }
    }
  }

  private func loadEnded(for index: Int) {
    loadCount -= 1
    resume(exchange(&queued, with: []) + [index])
  }
}
