import ArgumentParser
import Basics
import Glibc
import Telemetry

/// The command line of a ProgLog cluster.
struct LogctlCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "logctl",
    abstract: "Produces to, consumes from and administers a ProgLog cluster.",
    discussion: """
      Examples:
        logctl produce "Let's Go"               append a record, print its offset
        logctl consume                          print the whole log
        logctl tail                             print new records as they arrive
        logctl consume --from-time 1h           print the records of the last hour
        logctl offsets                          show where the log begins and ends
        logctl servers                          show the members and the leader
        logctl cluster status                   show progress and problems of members
        logctl console                          show the cluster in a browser
        logctl log verify DIRECTORY             check the files of a server's log
        logctl import DIRECTORY                 import the records of proglog
        logctl certs init                       create a certificate authority
        logctl acl check root '*' produce       check whether the rules allow it

      The first of these that is set names the servers: --addr, --context, $\(ServerAccess.addressVariable), the \
      current context (logctl context). The default is \(ServerAccess.defaultAddress). One node is enough: it knows \
      the others.

      Exit codes: \(FailureCode.summary)
      """,
    version: "logctl \(BuildVersion.current)",
    subcommands: [
      ProduceCommand.self, ConsumeCommand.self, TailCommand.self, OffsetsCommand.self, ImportCommand.self,
      ServersCommand.self, MembersCommand.self, ClusterCommand.self, ConsoleCommand.self, BenchCommand.self,
      LogCommand.self,
      CertsCommand.self, ACLCommand.self, ContextCommand.self, CompletionCommand.self, VersionCommand.self,
      TopicsCommand.self, GroupsCommand.self, BackupCommand.self, RestoreCommand.self,
    ])

  static func main() async {
    // A reader that goes away, as `head` does, is seen as EPIPE where it can be handled.
    signal(SIGPIPE, SIG_IGN)
    await self.main(nil)
  }
}

/// Prints the version.
struct VersionCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "version", abstract: "Prints the version of logctl.",
    discussion: """
      Example:
        logctl version
      """)

  func run() {
    print("logctl \(BuildVersion.current)")
  }
}

/// Where `logctl` begins.
package func runLogctl() async { await LogctlCommand.main() }
