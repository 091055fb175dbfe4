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
    succeeded = directory.change { disk in
      LogCommand.$fileSystem.withValue(disk) {
        Terminal.$capture.withValue({ bytes in sink.bytes.withLock { $0 += bytes } }) {
          (try? Self.run(words + [Node.directory])) != nil
        }
      }
    }
    output = String(decoding: sink.bytes.withLock { $0 }, as: UTF8.self)
    if Cell.isReplayed { print("$ logctl log \(words.joined(separator: " "))\n\(output)succeeded: \(succeeded)") }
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

/// A step that a message tells an administrator to take.
enum Advice: Hashable {
  /// The words after `logctl log`.
  case tool([String])
  /// Start the node with an empty directory.
  case replace

  /// Returns the steps in the order in which the text has them, without those whose stated condition is false.
  ///
  /// Advice to put files back or to restore a backup is left out, because this administrator has neither.
  static func steps(in text: String, hasOtherMembers: Bool) -> [Advice] {
    var steps: [(position: String.Index, advice: Advice)] = []
    for match in text.matches(of: /'logctl log ((?:repair|dump)[^']*)'/) {
      steps.append((match.range.lowerBound, .tool(match.1.split(separator: " ").map(String.init))))
    }
    let discard = Advice.tool(["repair", "--discard-from-damage"])
    let phrases: [(words: String, holds: Bool, advice: Advice)] = [
      ("restore this replica from another", hasOtherMembers, .replace),
      ("In a cluster, remove the directory", hasOtherMembers, .replace),
      ("Replace this node", true, .replace),
      ("then replace the node", true, .replace),
      ("without another copy, --discard-from-damage", !hasOtherMembers, discard),
      ("On a single node without tiering, --discard-from-damage", !hasOtherMembers, discard),
    ]
    for phrase in phrases where phrase.holds {
      if let range = text.firstRange(of: phrase.words) { steps.append((range.lowerBound, phrase.advice)) }
    }
    return steps.sorted { $0.position < $1.position }.map(\.advice)
  }
}
