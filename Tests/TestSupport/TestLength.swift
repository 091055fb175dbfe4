import Foundation

/// How much a test that repeats itself does.
package enum TestLength {
  /// The long stages of `make release-check` set this: they have time for all that seldom finds anything.
  package static let isFull = ProcessInfo.processInfo.environment["PROGLOG_LONG_TESTS"] == "1"

  /// One of how many moments, seeds or the like is enough in each change's tests.
  package static func share(_ short: Int) -> Int { isFull ? 1 : short }

  /// All of the seeds or cases before a release, and otherwise one of each `short`.
  package static func sample<Case>(_ cases: some Sequence<Case>, oneOf short: Int) -> [Case] {
    cases.enumerated().filter { $0.offset % share(short) == 0 }.map(\.element)
  }
}
