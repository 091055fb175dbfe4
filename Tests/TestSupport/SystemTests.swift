import Foundation

/// The tests that need more than a Swift toolchain, or many minutes. Plain `swift test` leaves them out, and the scripts run them.
package enum SystemTests {
  package static let areEnabled = ProcessInfo.processInfo.environment["PROGLOG_SYSTEM_TESTS"] == "1"
  package static let requirement = "'make test test-system' runs this; or set PROGLOG_SYSTEM_TESTS=1"
}
