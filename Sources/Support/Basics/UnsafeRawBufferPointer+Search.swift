#if canImport(Glibc)
import Glibc
#else
import Darwin
#endif

extension UnsafeRawBufferPointer {
  /// The first place of `part` at or after `position`, which must not be negative.
  ///
  /// It uses the C library: `firstRange(of:)` is not specialised for bytes, and costs many times as much.
  package func range(ofBytes part: UnsafeRawBufferPointer, from position: Int = 0) -> Range<Int>? {
    let last = count - part.count
    guard position <= last else { return nil }
    guard let first = part.first, let wanted = part.baseAddress, let base = baseAddress else {
      return position..<position
    }
    var start = position
    while start <= last, let found = memchr(base + start, Int32(first), last - start + 1) {
      start = UnsafeRawPointer(found) - base
      if memcmp(found, wanted, part.count) == 0 { return start..<start + part.count }
      start += 1
    }
    return nil
  }
}
