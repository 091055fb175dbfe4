import ArgumentParser

/// Prints what makes a shell complete logctl's commands and options.
struct CompletionCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "completion", abstract: "Prints a shell script that completes commands, options and names.",
    discussion: """
      The names of topics and groups come from the cluster that the line selects. If it does not answer within a second, \
      none are offered.

      Examples:
        logctl completion bash > /etc/bash_completion.d/logctl
        logctl completion zsh > ~/.zfunc/_logctl
        logctl completion fish > ~/.config/fish/completions/logctl.fish
      """)

  enum Shell: String, CaseIterable, ExpressibleByArgument {
    case bash
    case zsh
    case fish
  }

  @Argument(help: "bash, zsh or fish.")
  var shell: Shell

  func run() async throws {
    try await Failure.ending {
      guard let shell = CompletionShell(rawValue: self.shell.rawValue) else {
        preconditionFailure("the argument parser does not know \(self.shell)")
      }
      try Terminal.say(LogctlCommand.completionScript(for: shell))
    }
  }
}
