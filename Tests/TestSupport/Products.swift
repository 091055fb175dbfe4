import Foundation

/// The programs of this package.
package enum Products {
  /// The one under test: `make test-release` names the folder of the release programs.
  package static func path(_ name: String) -> String {
    ProcessInfo.processInfo.environment["PROGLOG_PROGRAMS"].map { "\($0)/\(name)" } ?? builtWithTests(name)
  }

  /// Beside the running test bundle. Unlike a release program, it has the defects that tests can plant.
  package static func builtWithTests(_ name: String) -> String {
    let bundle = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
    return URL(fileURLWithPath: bundle).deletingLastPathComponent().appending(path: name).path
  }
}
