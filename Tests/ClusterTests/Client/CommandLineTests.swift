import Foundation
import ProgLogClient
import TestSupport
import Testing

/// `logctl` against a real server, as people use it.
@Suite("logctl and a server", .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct CommandLineTests {
  private func logctl(
    _ arguments: [String], input: Data? = nil
  ) async throws -> (status: Int32, output: String, errors: String) {
    // A person's own contexts are not the test's.
    let environment = ["LOGCTL_CONFIG": "/nonexistent", "LOGCTL_ADDR": "", "LOGCTL_CONTEXT": ""]
    return try await runLogctl(arguments, environment: environment, input: input)
  }

  @Test("what logctl can write it can read, as large as the server takes it, and what is behind it too")
  func largeRecords() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"), arguments: ["--max-record-bytes", "8MiB"])
    let address = ["--addr", node.rpcAddress, "--timeout", "60"]
    let large = String(repeating: "x", count: 8 << 20)
    let whole = try await logctl(["produce", "--whole"] + address, input: Data(large.utf8))
    #expect(whole.output == "0\n", "\(whole.errors)")
    #expect(try await logctl(["produce"] + address, input: Data("\(large)\nsmall\n".utf8)).output == "1\n2\n")
    for arguments in [["--limit", "3"], ["--follow", "--limit", "3"]] {
      let result = try await logctl(["consume"] + arguments + address)
      #expect(result.status == 0 && result.output == "\(large)\n\(large)\nsmall\n", "\(result.errors)")
    }
    var configuration = ClientConfiguration(seeds: [try NodeAddress(parsing: node.rpcAddress)])
    configuration.timeout = .seconds(60)
    try await ProgLogClient.withClient(configuration) { client in
      let value = try await client.consume(at: 1).value
      #expect(value.count == 8 << 20)
    }
    let tooLarge = try await logctl(["produce", "--whole"] + address, input: Data("\(large)x".utf8))
    #expect(tooLarge.status == 1 && tooLarge.errors.contains("the limit is 8388608"), "\(tooLarge.errors)")
  }

  @Test("a server that takes only small batches gets them")
  func smallBatches() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(
      dataDirectory: directory.file("data"), arguments: ["--max-record-bytes", "1KiB", "--max-batch-bytes", "1KiB"])
    // Each batch has a few lines, and few batches are under way at a time: on a slow disk more of them take minutes.
    let lines = (0..<500).map { "line \($0)\n" }.joined()
    let produced = try await logctl(["produce", "--addr", node.rpcAddress, "--timeout", "60"], input: Data(lines.utf8))
    #expect(produced.output == (0..<500).map { "\($0)\n" }.joined(), "\(produced.errors)")
    #expect(try await logctl(["consume", "--addr", node.rpcAddress]).output == lines)
  }

  @Test("an offset behind the log's end is an error with the range, also for who follows")
  func beyondTheEnd() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"))
    _ = try await logctl(["produce", "a", "b", "c", "--addr", node.rpcAddress])
    for follow in [[], ["--follow"]] {
      let result = try await logctl(["consume", "--from", "10", "--addr", node.rpcAddress] + follow)
      #expect(result.status == 4)
      #expect(result.errors == "logctl: offset 10 is not in the log: it has 0 to 2\n")
    }
  }

  @Test("records of proglog are imported once, at the offsets that they had")
  func imports() async throws {
    let directory = try TemporaryDirectory()
    let node = try await LogdProcess(dataDirectory: directory.file("data"))
    try FileManager.default.createDirectory(atPath: directory.file("old/log"), withIntermediateDirectories: true)
    var store = Data()
    for offset in 0..<100 {
      // Field 1 is the value, field 2 the offset; 0 is left out.
      let message = [0x0A, 1, UInt8(offset)] + (offset == 0 ? [] : [0x10, UInt8(offset)])
      store += [0, 0, 0, 0, 0, 0, 0, UInt8(message.count)] + message
    }
    try (store + [0, 0]).write(to: URL(fileURLWithPath: directory.file("old/log/0.store")))
    let command = ["import", directory.file("old"), "--addr", node.rpcAddress]
    let counted = try await logctl(command + ["--dry-run"])
    #expect(counted.output == "\(directory.file("old")): 100 records, offsets 0 to 99, 100 B\n")
    #expect(counted.errors.contains("0.store: the last 2 bytes, from byte 1298 on, are not a whole record"))
    let first = try await logctl(command)
    #expect(first.output == "100 records are in the log; those of this run at the offsets that they had\n")
    let second = try await logctl(command)
    #expect(second.output == "all 100 records are in the log already\n", "\(second.errors)")
    let values = try await logctl(["consume", "--format", "raw", "--addr", node.rpcAddress])
    #expect(Array(values.output.utf8) == Array(0..<100))
  }
}
