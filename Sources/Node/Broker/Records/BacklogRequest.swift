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

  private let reader: BacklogReader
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

  /// If a load ends at once, the partition is resumed before `completion` runs. So the caller sets it aside before this call.
  package func read(
    _ partition: Partition, index: Int, from offset: Offset, maximumBytes: Int, completion: @escaping (Outcome) -> Void
  ) {
    reader.read(partition, from: offset, maximumBytes: maximumBytes).assumeIsolated().whenComplete { [self] result in
      switch result {
      case .success(let batches): completion(.batches(batches))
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
