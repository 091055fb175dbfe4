private import CMalloc
import ReplicaInterface

/// The settings of glibc's allocator.
enum Allocator {
  /// Smaller blocks come from a heap, and are not mapped one by one: the buffers of ordinary batches, which have up to 4 MiB.
  private static let leastMappedBytes: Int32 = 5 << 20
  /// So much may stay free at the end of a heap. glibc keeps the same proportion when it adjusts the two by itself.
  private static let keptBytes = 2 * leastMappedBytes
  /// A heap that shrinks keeps this much, which holds the largest response to a Fetch. Otherwise the reads of a backlog
  /// fault the same pages in again and again.
  private static let paddingBytes: Int32 = 16 << 20
  /// Each thread may have a heap, and trimming does not take the padding back.
  private static let leastLimitForPadding = 4 << 30
  /// glibc starts with this value for all these settings.
  private static let frugalBytes: Int32 = 128 << 10

  /// By default the memory of a few large batches goes back to the kernel at once, and the next ones pay for a fault on each page.
  static func keepMemoryOfBatches(share: MemoryShare) {
    if share.limitBytes ?? .max >= leastLimitForPadding { mallopt(M_TOP_PAD, paddingBytes) }
    mallopt(M_MMAP_THRESHOLD, leastMappedBytes)
    mallopt(M_TRIM_THRESHOLD, keptBytes)
  }

  /// Gives the memory of batches back to the kernel as soon as they are freed.
  static func returnMemoryOfBatches() {
    mallopt(M_MMAP_THRESHOLD, frugalBytes)
    mallopt(M_TRIM_THRESHOLD, frugalBytes)
  }
}
