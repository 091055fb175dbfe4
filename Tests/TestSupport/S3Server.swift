import Foundation

/// An S3 service with the bucket `backups`, for as long as this object lives.
package final class S3Server: Sendable {
  package static let keys = ["AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": "sesame"]

  package let endpoint: String
  private let process: ChildProcess

  /// - Parameters:
  ///   - isFaulty: it refuses, delays and cuts off requests, loses answers, and lists new objects late.
  ///   - objects: a folder with the files that the bucket begins with.
  package init(host: String = "127.0.0.1", isFaulty: Bool, objects: String = "") async throws {
    let root = URL(fileURLWithPath: #filePath).appending(path: "../../..").standardized.path
    let process = try ChildProcess(
      "\(root)/.venv/bin/python",
      ["-B", "\(root)/Tests/ClusterTests/Python/s3_server.py", host] + (isFaulty ? ["faulty"] : []),
      environment: ["OBJECTS": objects])
    endpoint = try await eventually("S3 listens") {
      guard process.isRunning else { throw NeverHappened(description: process.errors) }
      return process.output.firstIndex(of: "\n").map { String(process.output[..<$0]) }
    }
    self.process = process
  }

  package var environment: [String: String] {
    Self.keys.merging(["AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_S3": endpoint]) { $1 }
  }

  /// A line for each: the method, the names in its query, and the fault that it met.
  package var requests: String { process.output }
}
