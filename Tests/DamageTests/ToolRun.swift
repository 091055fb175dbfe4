import ArgumentParser
import CommitLog
import Synchronization

@testable import Logctl
@testable import NodeSimulation

/// One run of `logctl log`, with its real parser and its real output.
struct ToolRun {
  let succeeded: Bool
  let output: String

  /// - Parameter words: those after `logctl log`, without the directory.
  init(_ words: [String], on directory: inout DataDirectory) {
    let sink = Sink()
    let collect = Terminal.Capture { bytes in sink.bytes.withLock { $0 += bytes } }
    succeeded = directory.change { disk in
      LogCommand.$fileSystem.withValue(disk) {
        Terminal.$capture.withValue(collect) {
          (try? Self.run(words + [Node.directory])) != nil
        }
      }
    }
    output = String(decoding: sink.bytes.withLock { $0 }, as: UTF8.self)
    Rerun.show("$ logctl log \(words.joined(separator: " "))\n\(output)exit code \(succeeded ? 0 : 1)")
  }

  private final class Sink: Sendable { let bytes = Mutex<[UInt8]>([]) }

  private static func run(_ words: [String]) throws {
    let arguments = Array(words.dropFirst())
    switch words[0] {
    case "verify": try LogVerifyCommand.parse(arguments).verify(Node.directory)
    case "repair": try LogRepairCommand.parse(arguments).run()
    case "dump": try LogDumpCommand.parse(arguments).run()
    default: throw ValidationError("there is no command \(words[0]) for a directory")
    }
  }
}
