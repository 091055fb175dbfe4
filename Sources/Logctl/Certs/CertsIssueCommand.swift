import ArgumentParser
import Certificates
import FoundationEssentials

/// Makes a certificate.
struct CertsIssueCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "issue",
    abstract: "Creates a certificate, signed by the authority, and its key.",
    discussion: """
      Writes NAME.pem and NAME-key.pem to the authority's directory, or to --out. A node's name is its --node-name; a \
      client's name is its subject in the access control list. Nodes and servers need every host name and address at \
      which clients reach them: clients check nothing else.

      Examples:
        logctl certs issue --profile node --name n1 --dns n1.example.com --ip ::1
        logctl certs issue --profile client --name root
        logctl certs issue --profile client --name cron --uri spiffe://a.org/cron
        logctl certs issue --profile client --name guest --lifetime 8h
        logctl certs issue --profile admin --name alice --out alice.pem
      """)

  @OptionGroup var authority: AuthorityOptions

  @Option(help: "What the certificate is for.")
  var profile: CertificateProfile

  @Option(help: ArgumentHelp("Who the certificate is for.", valueName: "name"))
  var name: String

  @Option(help: ArgumentHelp("A host name that it is valid for; can be repeated.", valueName: "host"))
  var dns: [String] = []

  @Option(help: ArgumentHelp("An IP address that it is valid for; can be repeated.", valueName: "address"))
  var ip: [String] = []

  @Option(help: ArgumentHelp("A URI that identifies its owner; can be repeated.", valueName: "uri"))
  var uri: [String] = []

  @OptionGroup var lifetime: LifetimeOption

  @Option(help: ArgumentHelp("The certificate file; the key file is named after it.", valueName: "file"))
  var out: String?

  @Flag(help: "Replace existing files.")
  var force = false

  func validate() throws {
    do { _ = try request() } catch { throw ValidationError("\(error)\(hint(error))") }
  }

  func request() throws(IssuingError) -> CertificateRequest {
    var names: [AlternativeName] = []
    for host in dns { names.append(try AlternativeName(dns: host)) }
    for address in ip { names.append(try AlternativeName(ip: address)) }
    for text in uri { names.append(try AlternativeName(uri: text)) }
    return try CertificateRequest(
      profile: profile, name: name, names: names, lifetime: lifetime.lifetime ?? Lifetime.leaf)
  }

  private func hint(_ error: IssuingError) -> String {
    if case .noHost = error { " (--dns, --ip)" } else { "" }
  }

  func run() async throws {
    try await withCertificateErrors {
      let issued = try authority.directory.issue(
        request(), to: out.map { KeyPairFiles(certificate: $0) }, now: Date(), overwrites: force)
      try Terminal.say("\(issued.files.certificate): \(CertificateSummary(issued.certificate).line)")
      try Terminal.say("\(issued.files.key): its key")
    }
  }
}

/// Makes certificates anew.
struct CertsRenewCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "renew",
    abstract: "Renews certificates: the same names, a new key, new dates.",
    discussion: """
      A certificate is due when less than a third of its lifetime is left, or when the current authority did not sign \
      it; the others are left unchanged, so this can run every day. The new one is valid for as long as the old one \
      was. Without a file, it checks all certificates in the authority's directory. Servers notice changed files by \
      themselves; no connection is closed.

      Exit code: 0 if all are good now, 1 if one could not be renewed.

      Examples:
        logctl certs renew
        logctl certs renew --force certs/n1.pem
        logctl certs renew --dir /secure/proglog /etc/proglog/n1.pem
      """)

  @Argument(help: ArgumentHelp("Certificates. Default: all in the authority's directory.", valueName: "file"))
  var files: [String] = []

  @OptionGroup var authority: AuthorityOptions

  @Option(help: ArgumentHelp("The key file, if it is not named after the certificate file.", valueName: "file"))
  var key: String?

  @OptionGroup var lifetime: LifetimeOption

  @Flag(help: "Renew even those that are not due.")
  var force = false

  func validate() throws {
    if key != nil, files.count != 1 { throw ValidationError("--key needs exactly one certificate, not \(files.count)") }
  }

  func run() async throws {
    try await withCertificateErrors {
      var isGood = true
      for file in files.isEmpty ? try authority.directory.leaves() : files {
        do { try renew(file) } catch let error as AuthorityError {
          // The others are worth a try.
          Terminal.complain("\(error)")
          isGood = false
        }
      }
      guard isGood else { throw ExitCode(FailureCode.other.rawValue) }
    }
  }

  private func renew(_ file: String) throws {
    let pair = key.map { KeyPairFiles(certificate: file, key: $0) } ?? KeyPairFiles(certificate: file)
    if let new = try authority.directory.renew(pair, lifetime: lifetime.lifetime, now: Date(), isForced: force) {
      try Terminal.say("\(file): \(CertificateSummary(new).line)")
    } else {
      let old = try CertificateSummary(AuthorityDirectory.leaf(file))
      try Terminal.say("\(file): not due, it is good until \(DateText.text(old.notAfter)); --force makes it anew")
    }
  }
}
