import ArgumentParser
import Basics
import Certificates
import FoundationEssentials

/// Says whether a certificate would be believed.
struct CertsVerifyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify",
    abstract: "Says whether a certificate would be accepted, and if not, why.",
    discussion: """
      Checks it as a node that trusts the authorities in --ca would. With --profile, it must be good for that profile; \
      a node certificate is also good as a server or client certificate. With --host, it must be valid for that host \
      name or address. With --key, it must belong to that key. A file with several certificates is a chain, leaf \
      first.

      Exit code: 0 if it is accepted, 1 otherwise.

      Examples:
        logctl certs verify certs/n1.pem
        logctl certs verify certs/n1.pem --profile node --key certs/n1-key.pem
        logctl certs verify tls.crt --ca ca.crt --at 2027-01-01T00:00:00Z
      """)

  @Argument(help: ArgumentHelp("The certificate.", valueName: "file"))
  var file: String

  @Option(
    help: ArgumentHelp("The trusted authorities. Default: ca.pem in the certificate's directory.", valueName: "file"))
  var ca: String?

  @Option(help: "The profile that it must be good for.")
  var profile: CertificateProfile?

  @Option(help: ArgumentHelp("The host name or address that it must be valid for.", valueName: "host"))
  var host: String?

  @Option(help: ArgumentHelp("The key that it must belong to.", valueName: "file"))
  var key: String?

  @Option(
    help: ArgumentHelp("When it must be valid, in RFC 3339. Default: now.", valueName: "time"),
    transform: { try PointInTime(argument: $0) })
  var at: PointInTime?

  func run() async throws {
    try await withCertificateErrors {
      let bundlePath = ca ?? AuthorityDirectory(SmallFile.directory(of: file)).bundlePath
      let chain = try CertificateFiles.certificates(file)
      let trust = try CertificateFiles.trust(bundlePath)
      do {
        let verified = try await CertificateVerifier(trust: trust).verify(
          chain, for: requirement(CertificateSummary(chain[0])), now: at?.date ?? Date())
        if let key { try CertificateVerifier.check(CertificateFiles.privateKey(key), belongsTo: chain[0]) }
        try Terminal.say("\(file): good: \(CertificateSummary(verified.certificates[0]).line)")
      } catch let error as VerificationError {
        Terminal.complain("\(file): \(error)")
        throw ExitCode(FailureCode.other.rawValue)
      }
    }
  }

  /// Without --profile, it has to pass for what it says that it is.
  private func requirement(_ summary: CertificateSummary) -> PeerRequirement {
    let own = (try? summary.identity.get())?.role
    return PeerRequirement(profile ?? own ?? .client, serverName: host.map { ServerName($0) })
  }
}
