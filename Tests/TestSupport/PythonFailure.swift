import Foundation

/// Finds why a Python script failed in its standard error, where libraries log tracebacks of their own before and after the script's.
package enum PythonFailure {
  /// Leaves room for the frame in a line of `hack/test`'s report.
  private static let maximumExceptionCharacters = 300

  /// Returns one line with the exception, and the last frame in the script.
  ///
  /// - Parameter script: its path, as tracebacks have it.
  package static func cause(in errors: String, of script: String) -> String {
    let lines = errors.split(separator: "\n")[...]
    func isInScript(_ line: Substring) -> Bool { line.hasPrefix("  File \"\(script)\"") }
    // faulthandler prints the innermost frame first.
    if let timeout = lines.firstIndex(where: { $0.hasPrefix("Timeout (") }) {
      return describe(lines[timeout], at: lines[timeout...].first(where: isInScript))
    }
    let report = firstFailedTest(in: lines) ?? lines
    let lastFrame = report.lastIndex(where: isInScript) ?? report.lastIndex { $0.hasPrefix("  File \"") }
    guard let lastFrame, let exception = report[lastFrame...].first(where: { !$0.hasPrefix(" ") }) else {
      return describe(lines.last ?? "it printed no error", at: nil)
    }
    return describe(exception, at: report[lastFrame])
  }

  /// Returns that part of unittest's report.
  private static func firstFailedTest(in lines: ArraySlice<Substring>) -> ArraySlice<Substring>? {
    let separator = Substring(repeating: "=", count: 70)
    guard let start = lines.firstIndex(of: separator) else { return nil }
    return lines[(start + 1)...].prefix { $0 != separator && !$0.hasPrefix("Ran ") }
  }

  private static func describe(_ exception: Substring, at frame: Substring?) -> String {
    let place = frame?.dropFirst("  File ".count).split(separator: "/").last?.filter { $0 != "\"" }
    return (place.map { "\($0): " } ?? "") + String(exception.prefix(maximumExceptionCharacters))
  }
}
