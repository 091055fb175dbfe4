import ArgumentParser
import Certificates
import FoundationEssentials
import Glibc

/// Changes the key of the authority.
struct CertsRollCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "roll",
    abstract: "Changes the authority's key in stages, so that no connection is refused.",
    discussion: """
      After each step, copy what has changed to all nodes and clients:

        logctl certs roll start    trusts a new authority too; the old one signs
                                   -> copy ca.pem to all nodes and clients
        logctl certs roll switch   lets the new one sign
                                   -> run 'logctl certs renew', and copy the
                                      certificates and keys to their users
        logctl certs roll finish   trusts only the new one, deletes the old key
                                   -> copy ca.pem to all nodes and clients

      'logctl certs roll status' shows the current stage. Before the switch, 'logctl certs roll abort' cancels the roll.

      Examples:
        logctl certs roll start --dir /secure/proglog
        logctl certs roll status
      """,
    subcommands: [Start.self, Switch.self, Finish.self, Abort.self, Status.self])

  /// The first step.
  struct Start: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Creates a new authority, to be trusted in addition to the old one.",
      discussion: """
        Example:
          logctl certs roll start --dir /secure/proglog
        """)

    @OptionGroup var authority: AuthorityOptions

    @Option(help: ArgumentHelp("Its name; a few digits are added to tell it from the old one.", valueName: "name"))
    var name = CertsInitCommand.defaultName

    @OptionGroup var lifetime: LifetimeOption

    func run() async throws {
      try await withCertificateErrors {
        let new = try authority.directory.startRoll(
          name: name, lifetime: lifetime.lifetime ?? Lifetime.authority, now: Date())
        try Terminal.say("\(authority.directory.bundlePath): now also \(CertificateSummary(new.certificate).line)")
        try Terminal.say("Next: bring it to all nodes and clients, then 'logctl certs roll switch'.")
      }
    }
  }

  /// The second step.
  struct Switch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Lets the new authority sign, once everyone trusts it.",
      discussion: """
        Example:
          logctl certs roll switch
          logctl certs renew
        """)

    @OptionGroup var authority: AuthorityOptions

    func run() async throws {
      try await withCertificateErrors {
        let new = try authority.directory.switchRoll()
        try Terminal.say("From now on signs \(CertificateSummary(new.certificate).line).")
        try Terminal.say(
          """
          Next: make all certificates anew with 'logctl certs renew', bring them to where they are used, then \
          'logctl certs roll finish'.
          """)
      }
    }
  }

  /// The last step.
  struct Finish: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Drops the old authority, once its certificates are no longer in use.",
      discussion: """
        It checks only the certificates in the authority's directory: for others, see the expiry metrics of the nodes.

        Example:
          logctl certs roll finish
        """)

    @OptionGroup var authority: AuthorityOptions

    @Flag(help: "Finish even if the old authority signed certificates in the directory.")
    var force = false

    func run() async throws {
      try await withCertificateErrors {
        let new = try authority.directory.finishRoll(isForced: force)
        try Terminal.say("\(authority.directory.bundlePath): now only \(CertificateSummary(new.certificate).line)")
        try Terminal.say("Next: bring it to all nodes and clients.")
      }
    }
  }

  /// The way back.
  struct Abort: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Removes the new authority again, before it has signed anything.",
      discussion: """
        Example:
          logctl certs roll abort
        """)

    @OptionGroup var authority: AuthorityOptions

    func run() async throws {
      try await withCertificateErrors {
        try authority.directory.abortRoll()
        try Terminal.say("\(authority.directory.bundlePath): now only the old authority again")
      }
    }
  }

  /// Where it is.
  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Shows the current stage of the roll.",
      discussion: """
        Examples:
          logctl certs roll status
          logctl certs roll status --format json | jq -r .stage
        """)

    @OptionGroup var authority: AuthorityOptions

    @Option(help: "text: for people; json: an object.")
    var format = CertsShowCommand.Format.text

    private struct JSON: Encodable {
      struct Authority: Encodable {
        let signs: Bool
        let certificate: CertificateView.JSON
      }

      let stage: String
      let authorities: [Authority]
    }

    func run() async throws {
      try await withCertificateErrors {
        let directory = authority.directory
        let (signing, stage) = (try directory.authority().certificate, directory.rollStage())
        let trusted = try directory.trust().authorities.map { (signs: $0 == signing, summary: CertificateSummary($0)) }
        switch format {
        case .text:
          try Terminal.say("\(stage): \(stage.next)")
          for (signs, summary) in trusted { try Terminal.say("\(signs ? "signs" : "is trusted"): \(summary.line)") }
        case .json:
          let authorities = trusted.map {
            JSON.Authority(signs: $0, certificate: CertificateView($1, file: directory.bundlePath, now: Date()).json)
          }
          let line = try JSONText.line(JSON(stage: stage.rawValue, authorities: authorities))
          try Terminal.write(line, to: STDOUT_FILENO)
        }
      }
    }
  }
}
