import Foundation
import TestSupport

/// Runs `logctl`, and returns what it has printed.
@discardableResult
func logctl(
  _ command: String, at addresses: String? = nil, input: String = "", environment: [String: String] = [:]
) async throws -> String {
  let arguments =
    command.split(separator: " ").map(String.init) + (addresses.map { ["--addr", $0, "--timeout", "60"] } ?? [])
  let result = try await run(Products.path("logctl"), arguments, environment: environment, input: Data(input.utf8))
  guard result.status == 0 else {
    throw NeverHappened(description: "logctl \(command): \(result.output)\(result.errors)")
  }
  return result.output
}
