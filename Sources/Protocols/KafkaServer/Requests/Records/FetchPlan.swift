import LogFormat
import NIOCore

/// Tracks the batches that a Fetch request has got from its partitions, and decides what to read next. It is a value:
/// the shell reads and waits.
///
/// Kafka's rules: partitions are served in the order of the request; the first that has anything gives one whole batch
/// at least, however small the limits are, or one large batch would stop a consumer for ever; the answer waits until
/// there are so many bytes, or the time is over.
struct FetchPlan<Batch> {
  struct Limits: Hashable {
    var minimumBytes: Int
    var maximumBytes: Int
  }

  struct Partition {
    /// The offset of the next batch to read.
    var next: Offset
    var maximumBytes: Int
    /// Nothing more is read of it: it has an error, or is full.
    var isDone = false
    /// Its records are on their way from object storage. The others are served meanwhile.
    var isPostponed = false
    var batches: [Batch] = []
    var bytes = 0
    /// The last batch has no size, and stays only until another follows.
    fileprivate var endsInGap = false

    init(from offset: Offset, maximumBytes: Int) {
      next = offset
      self.maximumBytes = maximumBytes
    }
  }

  enum Step: Hashable {
    case read(partition: Int, maximumBytes: Int)
    /// Until one of these partitions has its next offset, a postponed one is resumed, or the time is over.
    case wait([Int])
    case answer
  }

  /// After this many batches were too large for the rest of the answer, it counts as full. Each was read in vain, and with a backlog so would
  /// be one of every further partition.
  private static var maximumMisfits: Int { 3 }

  /// A request may read the disk for this long even if it does not want to wait, so that an answer is worth its round trip.
  private static var leastReadingTime: TimeAmount { .milliseconds(100) }

  private var limits: Limits
  private(set) var partitions: [Partition]
  private(set) var bytes = 0
  /// The current index in this round through the partitions.
  private var turn = 0
  private var answersAtOnce: Bool
  private var misfits = 0
  /// Whether partitions may still be appended, so that waiting makes sense although none of these is open.
  private let expectsMore: Bool

  /// - Parameter answersAtOnce: the request does not want to wait, or one of its partitions has an error that its client is to know.
  init(_ partitions: [Partition], limits: Limits, answersAtOnce: Bool, expectsMore: Bool = false) {
    self.partitions = partitions
    self.limits = limits
    self.answersAtOnce = answersAtOnce || !expectsMore && partitions.allSatisfy(\.isDone)
    self.expectsMore = expectsMore
  }

  /// - Parameter maximumBytes: lowers the limit of the answer.
  mutating func append(_ more: [Partition], maximumBytes: Int) {
    partitions += more
    limits.maximumBytes = min(limits.maximumBytes, maximumBytes)
  }

  /// - Parameter hasMore: whether a partition has that offset.
  mutating func next(hasMore: (Int, Offset) -> Bool) -> Step {
    while turn < partitions.count, bytes < limits.maximumBytes, misfits < Self.maximumMisfits {
      if let wanted = bytesToRead(of: turn), hasMore(turn, partitions[turn].next) {
        return .read(partition: turn, maximumBytes: wanted)
      }
      turn += 1
    }
    guard !answersAtOnce, bytes < limits.minimumBytes, bytes < limits.maximumBytes else { return .answer }
    let open = partitions.indices.filter { !partitions[$0].isDone }
    guard expectsMore || !open.isEmpty else { return .answer }
    turn = 0
    return .wait(open.filter { !partitions[$0].isPostponed })
  }

  /// The bytes that the answer can still take.
  var space: Int { limits.maximumBytes - bytes }

  /// Returns nil if the partition is not to be read.
  func bytesToRead(of index: Int) -> Int? {
    guard !partitions[index].isDone, !partitions[index].isPostponed else { return nil }
    return max(1, min(partitions[index].maximumBytes - partitions[index].bytes, space))
  }

  /// Whether the answer goes out without further reads of the disk. With many partitions on a slow disk, the client would otherwise
  /// give up first, repeat the request, and never get a record.
  func isOverdue(after elapsed: TimeAmount, maximumWait: TimeAmount) -> Bool {
    bytes > 0 && elapsed >= max(maximumWait, Self.leastReadingTime)
  }

  /// Takes what was read for the last step, as far as the limits allow. A partition keeps its turn while it has only gaps, which have
  /// no size.
  mutating func add(_ read: [(batch: Batch, bytes: Int, next: Offset)]) {
    for (batch, size, next) in read {
      let isFirst = bytes == 0
      guard
        isFirst || bytes + size <= limits.maximumBytes && partitions[turn].bytes + size <= partitions[turn].maximumBytes
      else {
        // Waiting would bring nothing more of this partition, which has enough.
        (partitions[turn].isDone, answersAtOnce) = (true, true)
        if bytes + size > limits.maximumBytes { misfits += 1 }
        break
      }
      if exchange(&partitions[turn].endsInGap, with: size == 0) { partitions[turn].batches.removeLast() }
      partitions[turn].batches.append(batch)
      partitions[turn].bytes += size
      partitions[turn].next = next
      bytes += size
    }
    if read.isEmpty || partitions[turn].bytes >= partitions[turn].maximumBytes { partitions[turn].isDone = true }
    if partitions[turn].bytes > 0 { turn += 1 }
  }

  /// Nothing more can be read of a partition, and the client is to know.
  mutating func fail(_ partition: Int) {
    partitions[partition].isDone = true
    answersAtOnce = true
  }

  /// The answer is to have no records. Nothing more may be read.
  mutating func discardBatches() {
    for index in partitions.indices {
      partitions[index].batches = []
      partitions[index].bytes = 0
      partitions[index].endsInGap = false
    }
    bytes = 0
  }

  mutating func postpone(_ partition: Int) { partitions[partition].isPostponed = true }

  mutating func resume(_ partition: Int) { partitions[partition].isPostponed = false }

  /// The time is over.
  mutating func expire() { answersAtOnce = true }
}
