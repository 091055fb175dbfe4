import CRE2

/// A pattern in RE2's syntax, compiled.
final class RE2Program: Sendable {
  /// This holds a program of about 20,000 instructions, and bounds the caches that matching fills.
  private static let memoryBytes = 256 << 10

  private nonisolated(unsafe) let compiled: OpaquePointer  // RE2 lets many threads match with one pattern.

  init?(_ text: String) {
    let compiled = cre2_compile_bounded(text, text.utf8.count, Self.memoryBytes)
    guard cre2_error(compiled) == nil else {
      cre2_free(compiled)
      return nil
    }
    self.compiled = compiled
  }

  deinit { cre2_free(compiled) }

  /// At worst, each byte of a text runs every one of them.
  var instructions: Int { Int(cre2_size(compiled)) }

  /// A usual pattern takes less than the minimum, and none more than RE2 gives it.
  var heapBytes: Int { min(max(32 << 10, 16 * instructions), Self.memoryBytes) }

  func occurs(in text: String) -> Bool { cre2_matches_part(compiled, text, text.utf8.count) }

  func matches(_ scalar: Unicode.Scalar) -> Bool {
    cre2_matches_whole(compiled, String(scalar), UTF8.width(scalar))
  }
}
