import Foundation
import TestSupport

/// A busy machine may take longer than the 10 seconds that `logctl` waits by default.
let longTimeoutFlags = ["--timeout", "60"]

/// Runs `logctl` to its end. A command with `--addr` waits long for its answers, unless it has a `--timeout` of its own.
@discardableResult
func runLogctl(
  _ arguments: [String], environment: [String: String] = [:], input: Data? = nil
) async throws -> (status: Int32, output: String, errors: String) {
  let hasDefaultTimeout = arguments.contains("--addr") && !arguments.contains("--timeout")
  return try await run(
    Products.path("logctl"), arguments + (hasDefaultTimeout ? longTimeoutFlags : []), environment: environment,
    input: input)
}

/// Runs `logctl`, and returns what it has printed.
@discardableResult
func logctl(
  _ command: String, at addresses: String? = nil, input: String = "", environment: [String: String] = [:]
) async throws -> String {
  let arguments = command.split(separator: " ").map(String.init) + (addresses.map { ["--addr", $0] } ?? [])
  let result = try await runLogctl(arguments, environment: environment, input: Data(input.utf8))
  guard result.status == 0 else {
    throw NeverHappened(description: "logctl \(command): \(result.output)\(result.errors)")
  }
  return result.output
}
