import CCommitLog
import Glibc
import NIOCore
import Synchronization

/// The parts of a file that are in the page cache, as memory. A `pread` of a small batch costs six times as much as its copy from here.
///
/// It is only a shortcut. Where a copy fails, `pread` takes its turn at the disk, or reports the error.
final class CachedPages: Sendable {
  /// The kernel is asked about this much at a time, which takes it 20 to 70 µs. It is a multiple of every size of page.
  private static let stretchBytes: UInt64 = 4 << 20
  /// Its answer is trusted for this long. A page that is evicted meanwhile is read without waiting for a turn.
  private static let trust = TimeAmount.seconds(1)
  /// The processor notices by itself that a longer copy goes on.
  private static let prefetchedBytes = 1 << 10

  /// The kernel's answer for a stretch, from its start to `end`.
  private struct Answer {
    var end: UInt64 = 0
    var isCached = false
    var expiry = NIODeadline.distantPast
  }

  /// One thread's use of the pages for one read.
  struct Reader {
    fileprivate let pages: CachedPages
    /// The file has at least so many bytes.
    fileprivate let limit: UInt64
    fileprivate let now = NIODeadline.now()
    fileprivate var cached: Range<UInt64> = 0..<0

    /// - Returns: false if the bytes are not in memory, or not in the file any more.
    mutating func copy(from position: UInt64, to target: UnsafeMutableRawBufferPointer) -> Bool {
      // A damaged index can name any position.
      guard position <= limit, target.count <= limit - position else { return false }
      var next = position
      while next < position + UInt64(target.count) {
        if !cached.contains(next) {
          guard let stretch = pages.cachedStretch(at: next, limit: limit, now: now) else { return false }
          cached = stretch
        }
        next = cached.upperBound
      }
      return ccommitlog_copy_mapped(target.baseAddress, pages.start + Int(position), target.count) != 0
    }

    /// The same into a buffer, whose memory is used again unless something else still has it.
    mutating func read(at position: UInt64, count: Int, into buffer: inout ByteBuffer) -> Bool {
      buffer.clear()
      return count
        == buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { space in
          copy(from: position, to: UnsafeMutableRawBufferPointer(rebasing: space[..<count])) ? count : 0
        }
    }

    /// Lets the processor load bytes that are about to be copied. Otherwise it waits for the memory of each batch in turn.
    func prefetch(at position: UInt64, count: Int) {
      if position < limit { ccommitlog_prefetch(pages.start + Int(position), min(count, CachedPages.prefetchedBytes)) }
    }
  }

  nonisolated(unsafe) private let start: UnsafeRawPointer  // The address is fixed, and nothing is written there.
  private let length: Int
  private let answers: Mutex<[Answer]>

  /// - Parameter length: may be more than the file has so far.
  init?(descriptor: Int32, length: Int) {
    guard let start = ccommitlog_map_for_copies(descriptor, length) else { return nil }
    self.start = start
    self.length = length
    answers = Mutex(Array(repeating: Answer(), count: length / Int(Self.stretchBytes) + 1))
  }

  deinit { munmap(UnsafeMutableRawPointer(mutating: start), length) }

  func reader(to limit: UInt64) -> Reader { Reader(pages: self, limit: min(limit, UInt64(length))) }

  /// The stretch with that position, as far as `limit`; nil unless all of that is cached.
  private func cachedStretch(at position: UInt64, limit: UInt64, now: NIODeadline) -> Range<UInt64>? {
    let number = Int(position / Self.stretchBytes)
    let first = UInt64(number) * Self.stretchBytes
    let end = min(first + Self.stretchBytes, limit)
    var answer = answers.withLock { $0[number] }
    if now >= answer.expiry { answer = Answer(end: first, isCached: true, expiry: now + Self.trust) }
    if answer.isCached, answer.end < end {
      let page = answer.end - answer.end % UInt64(getpagesize())
      answer.isCached = ccommitlog_is_resident(start + Int(page), Int(end - page)) != 0
      answer.end = end
      answers.withLock { [answer] in $0[number] = answer }
    }
    return answer.isCached ? first..<end : nil
  }
}
