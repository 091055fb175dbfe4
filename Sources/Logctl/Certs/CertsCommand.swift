import ArgumentParser
import Certificates
import FoundationEssentials

/// Makes and looks at certificates.
struct CertsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certs",
    abstract: "Creates and inspects an authority and certificates for nodes and clients.",
    discussion: """
      Your own authority decides who is a node and who is a client. These commands work on files and contact no \
      server; nodes and clients notice changed files by themselves.

      Profiles:
        node    a member of the cluster: serves clients, calls the other nodes
        server  serves clients, but is not a member
        client  calls the cluster, and may do what the access control list allows
        admin   calls the cluster and may do everything

      Examples:
        logctl certs init
        logctl certs issue --profile node --name n1 --dns n1.example.com
        logctl certs issue --profile client --name root
        logctl certs renew
        logctl certs verify certs/n1.pem --profile node --host n1.example.com
        logctl certs show
        logctl certs roll start
      """,
    subcommands: [
      CertsInitCommand.self, CertsIssueCommand.self, CertsRenewCommand.self, CertsVerifyCommand.self,
      CertsShowCommand.self, CertsRollCommand.self,
    ])
}

/// Where the authority is.
struct AuthorityOptions: ParsableArguments {
  static let defaultDirectory = "certs"

  @Option(help: ArgumentHelp("The directory of the authority.", valueName: "directory"))
  var dir = Self.defaultDirectory

  var directory: AuthorityDirectory { AuthorityDirectory(dir) }
}

/// The `--lifetime` option for a certificate.
struct LifetimeOption: ParsableArguments {
  @Option(
    help: ArgumentHelp("How long it is valid, in days, hours, minutes or seconds, such as 90d.", valueName: "time"),
    transform: { try LifetimeArgument(argument: $0).duration })
  var lifetime: Duration?
}

/// Ends the process with one line and exit code 1 when `body` fails.
func withCertificateErrors(_ body: () async throws -> Void) async throws {
  do { try await body() } catch is OutputClosed {
    // Whoever read the output has enough.
  } catch let code as ExitCode {
    // Any message has been printed already.
    throw code
  } catch {
    // All of them say what is wrong, where, and what to do.
    Terminal.complain("\(error)")
    throw ExitCode(FailureCode.other.rawValue)
  }
}

extension CertificateProfile: ExpressibleByArgument {}

/// Makes an authority.
struct CertsInitCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Creates an authority: a certificate that signs the others, and its key.",
    discussion: """
      Writes ca.pem, which every node and client trusts, and ca-key.pem, which signs. Anyone who has the key can \
      create a node certificate: keep it off the nodes, readable only by you. An existing authority is left unchanged; \
      to change its key, see 'logctl certs roll'.

      Examples:
        logctl certs init
        logctl certs init --dir /secure/proglog --name "Log CA" --lifetime 1825d
      """)

  @OptionGroup var authority: AuthorityOptions

  @Option(help: ArgumentHelp("Its name; a few digits are added to tell it from the next one.", valueName: "name"))
  var name = Self.defaultName

  @OptionGroup var lifetime: LifetimeOption

  @Flag(help: "Replace an existing authority; nobody accepts its certificates after that.")
  var force = false

  static let defaultName = "ProgLog CA"

  func run() async throws {
    try await withCertificateErrors {
      let made = try authority.directory.create(
        name: name, lifetime: lifetime.lifetime ?? Lifetime.authority, now: Date(), overwrites: force)
      let summary = CertificateSummary(made.certificate)
      try Terminal.say("\(authority.directory.bundlePath): \(summary.line)")
      try Terminal.say("\(authority.directory.keyPath): its key; keep it off the nodes")
    }
  }
}

/// A lifetime as a person writes it, such as `90d`.
struct LifetimeArgument: Equatable {
  let duration: Duration

  /// A century: more is a mistake.
  private static let maximumSeconds: Int64 = 100 * 365 * 86_400

  init(argument: String) throws(ValidationError) {
    guard let seconds = DurationText.seconds(in: argument.trimmingPrefix("+")), 1...Self.maximumSeconds ~= seconds
    else {
      throw ValidationError("'\(argument)' is not a valid lifetime: write a number and d, h, m or s, such as 90d")
    }
    duration = .seconds(seconds)
  }
}
