#if canImport(Glibc)
import Glibc
#else
import Darwin
#endif

/// Cuts a stream of bytes into lines at `\n`, which is not part of them; all other bytes are.
///
/// It holds one incomplete line at most, and the last chunk.
package struct LineSplitter {
  package struct TooLong: Error, Equatable {
    /// It counts from 1.
    package let line: Int
    package let limit: Int
  }

  private let limit: Int
  private var chunk: [UInt8] = []
  /// The bytes of `chunk` before this position have been taken.
  private var start = 0
  private var partial: [UInt8] = []
  private var lineNumber = 1

  /// - Parameter limit: the most bytes that a line may have.
  package init(limit: Int) { self.limit = limit }

  /// Call it only when ``next()`` has no more lines.
  package mutating func append(_ chunk: [UInt8]) {
    self.chunk = chunk
    start = 0
  }

  /// Returns the next whole line, or nil until more bytes are appended.
  package mutating func next() throws(TooLong) -> [UInt8]? {
    guard start < chunk.count else { return nil }
    // `firstIndex(of:)` takes the bytes one by one, and is most of the work for long lines.
    let end = chunk.withUnsafeBytes { bytes in
      guard let base = bytes.baseAddress,
        let found = memchr(base + start, Int32(UInt8(ascii: "\n")), bytes.count - start)
      else { return bytes.count }
      return base.distance(to: found)
    }
    guard partial.count + end - start <= limit else { throw TooLong(line: lineNumber, limit: limit) }
    let piece = chunk.withUnsafeBytes { Array(UnsafeRawBufferPointer(rebasing: $0[start..<end])) }
    start = end + 1
    if partial.isEmpty { partial = piece } else { partial += piece }
    guard end < chunk.count else { return nil }
    lineNumber += 1
    return exchange(&partial, with: [])
  }

  /// Returns the last line, if the input does not end with `\n`.
  package mutating func finish() -> [UInt8]? { partial.isEmpty ? nil : exchange(&partial, with: []) }
}
