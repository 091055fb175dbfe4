import Archive
import Basics

/// Where credentials come from. It is chosen for each request, so that files can be replaced while a program runs.
enum CredentialSource: Hashable, Sendable {
  case keys(Credentials)
  case issuer(CredentialIssuer)

  /// A directory with a file for each variable, as Kubernetes mounts a Secret.
  static let directoryVariable = "PROGLOG_ARCHIVE_CREDENTIALS_DIR"
  private static let metadataVariable = "AWS_EC2_METADATA_SERVICE_ENDPOINT"
  /// The name of a role's session, which AWS shows in its audit log.
  private static let defaultSession = "proglog"

  /// The first of these that is there: the directory, the variables, a web identity, the profile, the container's role, the
  /// instance's role. Nothing is asked over the network.
  init(_ settings: AWSSettings, for location: S3Location) throws {
    let variable = settings.variable
    if let directory = variable(Self.directoryVariable),
      let keys = try Self.keys(in: directory, { try settings.text(of: "\(directory)/\($0)") })
    {
      self = keys
    } else if let keys = try Self.keys(in: "the environment", variable) {
      self = keys
    } else if let role = variable("AWS_ROLE_ARN"), let path = variable("AWS_WEB_IDENTITY_TOKEN_FILE") {
      self = try Self.webIdentity(role: role, tokenFile: path, session: nil, settings, location)
    } else {
      let profile = try settings.profile()
      self =
        try Self.source(in: profile, settings, location) ?? Self.container(variable)
        ?? Self.instance(profile, settings, location)
    }
  }

  private static func keys(in origin: String, _ value: (String) throws -> String?) throws -> CredentialSource? {
    func read(_ name: String) throws -> String? { try Credentials.checked(value(name), as: "\(name) in \(origin)") }
    guard let id = try read("AWS_ACCESS_KEY_ID") else { return nil }
    guard let secret = try read("AWS_SECRET_ACCESS_KEY") else {
      throw ArchiveError("\(origin) has AWS_ACCESS_KEY_ID, but no AWS_SECRET_ACCESS_KEY")
    }
    let token = try read("AWS_SESSION_TOKEN") ?? read("AWS_SECURITY_TOKEN")
    return .keys(Credentials(id: id, secret: secret, token: token))
  }

  private static func webIdentity(
    role: String, tokenFile: String, session: String?, _ settings: AWSSettings, _ location: S3Location
  ) throws -> CredentialSource {
    .issuer(
      .webIdentity(
        try sts(for: role, settings, location), role: role, tokenFile: tokenFile,
        session: settings.variable("AWS_ROLE_SESSION_NAME") ?? session ?? defaultSession))
  }

  private static func sts(for role: String, _ settings: AWSSettings, _ location: S3Location) throws -> Endpoint {
    if let named = try settings.endpoint(of: "sts") { return named }
    // Ceph and MinIO have an STS of their own, and their roles name no account of AWS. Amazon must not get those tokens.
    let account = role.split(separator: ":", omittingEmptySubsequences: false).dropFirst(4).first ?? ""
    let isAmazonRole = role.hasPrefix("arn:aws") && account.count == 12 && account.allSatisfy(\.isNumber)
    guard location.endpoint.isAmazonS3 || isAmazonRole else {
      throw ArchiveError(
        "neither the role \(role) nor \(location.endpoint.origin) is Amazon's: set AWS_ENDPOINT_URL_STS to the service that "
          + "gives the role")
    }
    return try .amazon("sts", region: location.region)
  }

  /// A profile that was asked for and cannot be used is an error: the next source would be another identity.
  private static func source(
    in profile: AWSSettings.Profile, _ settings: AWSSettings, _ location: S3Location
  ) throws -> CredentialSource? {
    guard profile.name == "default" || profile.exists else {
      throw ArchiveError(
        "\(settings.profileVariable): there is no profile [\(profile.name)] in \(profile.credentialsPath) or "
          + profile.configPath)
    }
    return try role(of: profile, after: [], settings, location) ?? ownSource(of: profile, settings, location)
  }

  /// The credentials that a profile has before it assumes a role with them.
  private static func ownSource(
    of profile: AWSSettings.Profile, _ settings: AWSSettings, _ location: S3Location
  ) throws -> CredentialSource? {
    if let role = profile["role_arn"], let path = profile["web_identity_token_file"] {
      return try webIdentity(role: role, tokenFile: path, session: profile["role_session_name"], settings, location)
    }
    if let keys = try keys(in: profile.credentialsPath, { profile.credentials?[$0.lowercased()] }) { return keys }
    if let command = profile["credential_process"] {
      guard let words = command.shellWords, let program = words.first else {
        throw ArchiveError("credential_process of \(profile.origin) ends within quotes or with a backslash; correct it")
      }
      return .issuer(.process(program, arguments: Array(words.dropFirst())))
    }
    try refuse(["sso_session", "sso_start_url", "login_session", "web_identity_token_file"], in: profile)
    return try keys(in: profile.configPath, { profile.config?[$0.lowercased()] })
  }

  private static func refuse(_ names: [String], in profile: AWSSettings.Profile) throws {
    guard let name = names.first(where: { profile[$0] != nil }) else { return }
    throw ArchiveError(
      "\(profile.origin) has \(name), which is not supported; use another profile with "
        + "credential_process = aws configure export-credentials --profile \(profile.name)")
  }

  /// Nil: the profile names no role, or one for a web identity.
  ///
  /// - Parameter visited: the profiles whose `source_profile` has led here.
  private static func role(
    of profile: AWSSettings.Profile, after visited: [String], _ settings: AWSSettings, _ location: S3Location
  ) throws -> CredentialSource? {
    guard let arn = profile["role_arn"], profile["web_identity_token_file"] == nil else { return nil }
    try refuse(["mfa_serial"], in: profile)
    let seconds = try profile["duration_seconds"].map { text -> Int in
      if let seconds = Int(text), seconds > 0 { return seconds }
      throw ArchiveError("duration_seconds of \(profile.origin): \"\(text)\" is not valid; write a number such as 3600")
    }
    let role = AssumedRole(
      arn: arn, session: profile["role_session_name"] ?? defaultSession, externalID: profile["external_id"],
      durationSeconds: seconds, endpoint: try sts(for: arn, settings, location), region: location.region)
    return .issuer(.role(role, source: try signer(of: profile, after: visited, settings, location)))
  }

  /// The credentials that ask for a profile's role.
  private static func signer(
    of profile: AWSSettings.Profile, after visited: [String], _ settings: AWSSettings, _ location: S3Location
  ) throws -> CredentialSource {
    if let kind = profile["credential_source"] {
      guard profile["source_profile"] == nil else {
        throw ArchiveError("\(profile.origin) has both source_profile and credential_source; remove one")
      }
      return try source(ofKind: kind, for: profile, settings)
    }
    // Without source_profile, the profile's own keys ask for the role.
    let name = profile["source_profile"] ?? profile.name
    let other = name == profile.name ? profile : try settings.profile(named: name)
    guard !visited.contains(name) else {
      let circle = (visited + [profile.name, name]).joined(separator: ", ")
      throw ArchiveError("source_profile of \(profile.origin) goes round in a circle (\(circle)); correct it")
    }
    // As in AWS's SDKs, a source profile with keys ends the chain, even if it names a role too.
    if name != profile.name, other["aws_access_key_id"] == nil,
      let role = try role(of: other, after: visited + [profile.name], settings, location)
    {
      return role
    }
    guard let own = try ownSource(of: other, settings, location) else {
      throw ArchiveError(
        "\(profile.origin) has role_arn, but profile [\(name)] has no credentials to assume it with; add keys, or correct "
          + "source_profile, or set credential_source")
    }
    return own
  }

  /// - Parameter kind: the profile's `credential_source`.
  private static func source(
    ofKind kind: String, for profile: AWSSettings.Profile, _ settings: AWSSettings
  ) throws -> CredentialSource {
    let setting = "credential_source = \(kind) of \(profile.origin)"
    switch kind.lowercased() {
    case "environment":
      // No profile is read where the environment has keys, as in AWS's SDKs.
      throw ArchiveError(
        "\(setting) cannot be used, because keys in the environment go before any profile; put them into the profile")
    case "ecscontainer":
      if let container = try container(settings.variable) { return container }
      throw ArchiveError(
        "\(setting) needs AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or AWS_CONTAINER_CREDENTIALS_FULL_URI")
    case "ec2instancemetadata":
      guard allowsMetadata(settings) else { throw ArchiveError("\(setting) needs AWS_EC2_METADATA_DISABLED unset") }
      return try metadataService(profile, settings)
    default: throw ArchiveError("\(setting) is not known; write EcsContainer or Ec2InstanceMetadata")
    }
  }

  /// ECS and EKS Pod Identity.
  private static func container(_ variable: S3Location.Environment) throws -> CredentialSource? {
    let (ecs, podIdentity) = ("169.254.170.2", ["169.254.170.23", "fd00:ec2::23"])
    let (relative, full) = ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI")
    let path = variable(relative)
    // Anything else would become a part of the host.
    guard path?.hasPrefix("/") ?? true else { throw ArchiveError("\(relative) must begin with a slash") }
    guard let text = path.map({ "http://\(ecs)\($0)" }) ?? variable(full) else { return nil }
    // The token must not cross a network in the clear. The URL is not shown, for its path may be a secret.
    guard let url = HTTPURL(text), url.login == nil,
      url.usesTLS || url.isLoopback || ([ecs] + podIdentity).contains(url.host.lowercased())
    else {
      throw ArchiveError(
        "\(path == nil ? full : relative) must be an https URL, or an http URL of this machine, of ECS (\(ecs)) or of "
          + "EKS Pod Identity (\(podIdentity.joined(separator: ", ")))")
    }
    return .issuer(
      .container(
        Endpoint(url), target: (url.path.isEmpty ? "/" : url.path) + (url.query.map { "?" + $0 } ?? ""),
        tokenFile: variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
        token: variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")))
  }

  /// The last resort. No setting asks for it, so it is not taken where the settings show that something else was meant.
  private static func instance(
    _ profile: AWSSettings.Profile, _ settings: AWSSettings, _ location: S3Location
  ) throws -> CredentialSource {
    let variable = settings.variable
    let none = "there are no credentials for the archive"
    if let directory = variable(directoryVariable), try settings.text(of: "\(directory)/ca.crt") == nil {
      throw ArchiveError("\(none): \(directory) has no file AWS_ACCESS_KEY_ID; on Kubernetes, check credentialsSecret")
    }
    let pairs = [
      ("AWS_SECRET_ACCESS_KEY", "AWS_ACCESS_KEY_ID"), ("AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE"),
      ("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"),
    ]
    for (given, missing) in pairs where variable(given) != nil {
      throw ArchiveError("\(none): \(given) is set, but \(missing) is not")
    }
    // Another service cannot check the keys of an instance, and must not see its token.
    guard allowsMetadata(settings), metadataURL(profile, settings) != nil || location.endpoint.isAmazonS3 else {
      throw ArchiveError(
        "\(none): set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, or "
          + "write profile [\(profile.name)] into \(profile.credentialsPath)")
    }
    return try metadataService(profile, settings)
  }

  private static func allowsMetadata(_ settings: AWSSettings) -> Bool {
    settings.variable("AWS_EC2_METADATA_DISABLED")?.lowercased() != "true"
  }

  private static func metadataURL(_ profile: AWSSettings.Profile, _ settings: AWSSettings) -> String? {
    settings.variable(metadataVariable) ?? profile["ec2_metadata_service_endpoint"]
  }

  private static func metadataService(
    _ profile: AWSSettings.Profile, _ settings: AWSSettings
  ) throws -> CredentialSource {
    let setting = metadataVariable
    let mode = settings.variable(setting + "_MODE") ?? profile["ec2_metadata_service_endpoint_mode"] ?? "IPv4"
    guard let usual = ["ipv4": "http://169.254.169.254", "ipv6": "http://[fd00:ec2::254]"][mode.lowercased()] else {
      throw ArchiveError("\(setting)_MODE: \"\(mode)\" is not known; write IPv4 or IPv6")
    }
    return .issuer(.instance(try Endpoint(metadataURL(profile, settings) ?? usual, from: setting)))
  }
}
