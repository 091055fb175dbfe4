import CoreMetrics
package import LogFormat
package import NIOCore
import ReplicaInterface

/// Reads the disk for one consumer, and ahead of it while it is behind: the shell of ``ReadAhead``. Use it on the event loop.
package final class BacklogReader {
  /// Where the consumer will go on in a partition.
  package struct Position {
    let partition: Partition
    let offset: Offset
    let maximumBytes: Int

    package init(_ partition: Partition, at offset: Offset, maximumBytes: Int) {
      self.partition = partition
      self.offset = offset
      self.maximumBytes = maximumBytes
    }
  }

  private let node: BacklogReaders
  private let number: Int
  private var lastAnswered: NIODeadline?
  /// Whether some records of the present request were no longer in memory.
  private var isBehind = false

  fileprivate init(_ node: BacklogReaders, number: Int) {
    self.node = node
    self.number = number
  }

  /// As ``Partition/readLoaded(from:maximumBytes:)``, from a read that was begun ahead if there is one.
  func read(_ partition: Partition, from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[StoredSpan]> {
    isBehind = true
    let again = { @Sendable in partition.readLoaded(from: offset, maximumBytes: maximumBytes) }
    guard let ahead = node.reads.read(for: reader(of: partition), at: offset, now: node.environment.now) else {
      return again()
    }
    node.hits.increment()
    // A failure may have passed since.
    return ahead.recover { _ in [] }.assumeIsolated().flatMap { [self] batches in
      let rest = batches.suffix(behind: offset)
      guard let end = rest.last?.nextOffset else { return again() }
      node.reads.extend(for: reader(of: partition), at: offset, to: end)
      return ahead.eventLoop.makeSucceededFuture(rest)
    }.nonisolated()
  }

  func hasReadAhead(_ position: Position) -> Bool {
    node.reads.read(for: reader(of: position.partition), at: position.offset, now: node.environment.now) != nil
  }

  /// Begins the reads of the next requests, which put the partitions first that this answer has nothing of. Call it for each answer.
  ///
  /// - Parameters:
  ///   - wasServed: tells for each of the partitions whether the answer has records of it.
  ///   - position: is called only for as many of them as can be read ahead. nil: the consumer will not go on there.
  package func readAhead(
    afterRequestAt began: NIODeadline, partitions: Range<Int>, wasServed: (Int) -> Bool, position: (Int) -> Position?
  ) {
    let now = node.environment.now
    let last = exchange(&lastAnswered, with: now)
    guard exchange(&isBehind, with: false), let last, began - last < BacklogReaders.Reads.longestPause else { return }
    let served = partitions.filter(wasServed)
    for next in served.compactMap(position) { node.reads.move(reader(of: next.partition), to: next.offset) }
    for index in partitions.filter({ !wasServed($0) }) + served {
      guard let next = position(index), next.partition.mayReadAhead(at: next.offset) else { continue }
      let partition = next.partition
      let hasSpace = node.reads.begin(for: reader(of: partition), at: next.offset, bytes: next.maximumBytes, now: now) {
        partition.isCached(next.offset) ? nil : partition.readLoaded(from: next.offset, maximumBytes: next.maximumBytes)
      }
      guard hasSpace else { return }
    }
  }

  private func reader(of partition: Partition) -> BacklogReaders.Reads.Reader {
    .init(connection: number, partition: partition.number, isolation: partition.isolation)
  }
}

/// The reads ahead of all consumers of a node, which share one bound. Use it on the event loop.
package final class BacklogReaders {
  fileprivate typealias Reads = ReadAhead<EventLoopFuture<[StoredSpan]>>

  fileprivate let environment: any NodeEnvironment
  fileprivate let hits = Counter(label: "proglog_kafka_read_ahead_hits_total")
  fileprivate var reads: Reads
  private var lastNumber = 0

  init(environment: any NodeEnvironment, share: MemoryShare) {
    self.environment = environment
    reads = Reads(capacityBytes: share.of(Reads.maximumBytes))
  }

  package func makeReader() -> BacklogReader {
    lastNumber += 1
    return BacklogReader(self, number: lastNumber)
  }

  /// Frees the reads that no consumer has come for. Call it every few seconds.
  package func expire() { reads.expire(at: environment.now) }
}
