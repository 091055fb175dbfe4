import TestSupport

/// The program of Benchmarks/Go: it loads servers through grpc-go.
struct GRPCGo {
  private let path: String

  static func build() async throws -> GRPCGo {
    do {
      return GRPCGo(path: try await GoProgram(sources: "Benchmarks/Go", name: "grpcbench").path())
    } catch let error as NeverHappened {
      throw NeverHappened(description: "`make deps` installs grpc-go: \(error)")
    }
  }

  /// A server or cluster, and with what calls to load it.
  struct Target {
    /// As Benchmarks/Go names it.
    var kind: String
    /// The addresses of all nodes; the calls go to the one that leads.
    var addresses: [String]
    /// Whose processor time and writes are counted.
    var processes: [Int32] = []

    var argument: String {
      let address = "\(kind)=\(addresses.joined(separator: ","))"
      return processes.isEmpty ? address : "\(address)/\(processes.map { "\($0)" }.joined(separator: ","))"
    }
  }

  /// Loads each target in turn; its turns, round by round.
  func load(_ targets: [Target], _ load: Load) async throws -> [[Turn]] {
    let output = try await output(
      ["load"] + load.arguments + targets.map(\.argument), within: load.limit(targets: targets.count))
    var turns = [[Turn]](repeating: [], count: targets.count)
    for line in output.split(separator: "\n") {
      let values = line.split(separator: " ").compactMap { Double($0) }
      guard values.count == 6, let target = Int(exactly: values[1]), turns.indices.contains(target) else {
        throw NeverHappened(description: "the load printed \"\(line)\"")
      }
      turns[target].append(
        Turn(records: values[2], seconds: values[3], processorSeconds: values[4], writtenBytes: values[5]))
    }
    return turns
  }

  /// The address of the node that leads, once the cluster is complete.
  func leader(of target: Target, within limit: Duration) async throws -> String {
    let target = Target(kind: target.kind, addresses: target.addresses)
    return try await output(
      ["leader", "-within", "\(limit / .seconds(1))", target.argument], within: limit + .seconds(30))
  }

  /// Returns the program's output without the final newline. Its diagnostics go to the terminal.
  private func output(_ arguments: [String], within limit: Duration) async throws -> String {
    let result = try await run(path, arguments, within: limit)
    guard result.status == 0 else {
      throw NeverHappened(description: "grpcbench \(arguments.joined(separator: " ")): \(result.errors)")
    }
    if !result.errors.isEmpty { print(result.errors, terminator: "") }
    return String(result.output.dropLast(result.output.hasSuffix("\n") ? 1 : 0))
  }
}
