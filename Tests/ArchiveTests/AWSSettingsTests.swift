import Testing

@testable import Archive

/// Where requests would go. These are values: nothing here reads a file or opens a connection.
@Suite struct AWSSettingsTests {
  private typealias Variables = [String: String]

  private static let own = ["AWS_ENDPOINT_URL_S3": "https://store.example"]

  private func settings(_ variables: Variables, _ config: String) -> AWSSettings {
    AWSSettings({ variables[$0] ?? ($0 == "HOME" ? "/h" : nil) }, read: { $0 == "/h/.aws/config" ? config : nil })
  }

  /// The region and the origin, or the error.
  private func place(_ variables: Variables, config: String = "") -> String {
    do {
      let location = try S3Location("s3://b", settings: settings(variables, config))
      return "\(location.region) \(location.endpoint.origin)"
    } catch { return "\(error)" }
  }

  /// In a few words, or the error.
  private func source(_ variables: Variables..., config: String = "") -> String {
    let chosen = settings(variables.reduce(into: Variables()) { $0.merge($1) { $1 } }, config)
    do {
      switch try CredentialSource(chosen, for: S3Location("s3://b", settings: chosen)) {
      case .keys(let keys): return "keys \(keys.id)"
      case .issuer(.webIdentity(let endpoint, _, _, _)): return "sts \(endpoint.origin)"
      case .issuer(.process(let program, let arguments)): return ([program] + arguments).joined(separator: "|")
      case .issuer(.container(let endpoint, let target, _, _)): return "container \(endpoint.origin)\(target)"
      case .issuer(.instance(let endpoint)): return "instance \(endpoint.origin)"
      }
    } catch { return "\(error)" }
  }

  @Test(arguments: [
    ("us-gov-west-1", "amazonaws.com"), ("cn-north-1", "amazonaws.com.cn"), ("eusc-de-east-1", "amazonaws.eu"),
    ("us-iso-east-1", "c2s.ic.gov"), ("us-isob-east-1", "sc2s.sgov.gov"),
  ])
  func `A region has the domain of its partition`(region: String, domain: String) {
    #expect(place(["AWS_REGION": region]) == "\(region) https://b.s3.\(region).\(domain)")
    let identity = ["AWS_REGION": region, "AWS_ROLE_ARN": "r", "AWS_WEB_IDENTITY_TOKEN_FILE": "/t"]
    #expect(source(identity) == "sts https://sts.\(region).\(domain)")
  }

  @Test func `The region and the endpoint come from the variables, then from the profile`() {
    let config = """
      [default]
      region = eu-west-1
      s3 =
        region = nested
      [p]
      region = not-a-profile
      [profile  p] ; a comment
      Region: fr-par
      endpoint_url = https://all.example
      [profile "q r"]
      services = mine
      endpoint_url = https://all.example
      [services mine]
      sts =
        endpoint_url = https://sts.example
      s3 =
        endpoint_url = https://s3.example:9000
      [profile typo]
      services = mein
      """
    #expect(place([:], config: config) == "eu-west-1 https://b.s3.eu-west-1.amazonaws.com")
    #expect(place(["AWS_PROFILE": "p"], config: config) == "fr-par https://all.example")
    #expect(place(["AWS_PROFILE": "q r"], config: config) == "us-east-1 https://s3.example:9000")
    let variables = ["AWS_PROFILE": "p", "AWS_DEFAULT_REGION": "r", "AWS_ENDPOINT_URL": "http://h"]
    #expect(place(variables, config: config) == "r http://h")
    #expect(place(["AWS_PROFILE": "typo"], config: config).contains("no section [services mein]"))
  }

  @Test(arguments: [
    (["AWS_REGION": "x.s3"], "is not a region of AWS"), (["AWS_REGION": "a/b"], "is not a valid region"),
    (["AWS_ENDPOINT_URL": "https://me:secret@h"], "AWS_ENDPOINT_URL: a URL with a login is not"),
    (["PROGLOG_ARCHIVE_ENCRYPTION": "kms"], "write AES256"), (["PROGLOG_ARCHIVE_KMS_KEY": "a\nb"], "has a space"),
    (["PROGLOG_ARCHIVE_ENCRYPTION": "AES256", "PROGLOG_ARCHIVE_KMS_KEY": "k"], "takes no key"),
  ])
  func `A wrong setting is refused by its name`(variables: [String: String], expected: String) {
    #expect(place(variables).contains(expected))
  }

  @Test func `A web identity's token goes only to an STS that was named or is the role's own`() {
    let amazon = ["AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/r", "AWS_WEB_IDENTITY_TOKEN_FILE": "/t"]
    let ceph = ["AWS_ROLE_ARN": "arn:aws:iam:::role/r"]
    #expect(source(amazon, Self.own) == "sts https://sts.us-east-1.amazonaws.com")
    #expect(source(amazon, Self.own, ceph).contains("set AWS_ENDPOINT_URL_STS"))
    #expect(source(amazon, Self.own, ceph, ["AWS_ENDPOINT_URL_STS": "https://sts"]) == "sts https://sts")
    #expect(source(amazon, ceph, ["AWS_ENDPOINT_URL": "https://all"]) == "sts https://all")
  }

  @Test func `A profile goes before the container's role, and that before the instance's`() {
    let ecs = ["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/v2/a?b"]
    let keys = "[default]\naws_access_key_id = a\naws_secret_access_key = s\n"
    #expect(source([:]) == "instance http://169.254.169.254")
    #expect(source(["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE": "IPv6"]) == "instance http://[fd00:ec2::254]")
    #expect(source(ecs) == "container http://169.254.170.2/v2/a?b")
    #expect(source(ecs, config: keys) == "keys a")
    #expect(source(ecs, config: keys + #"credential_process = "/a b/c" 'd "e' f\ g "" $h"#) == #"/a b/c|d "e|f g||$h"#)
    #expect(source(ecs, config: keys + "role_arn = r\nweb_identity_token_file = /t").hasPrefix("sts "))
    #expect(source(StandIn.keys, config: keys) == "keys id")
  }

  @Test(arguments: [
    ("http://169.254.170.23/v1/credentials", true), ("http://[fd00:ec2::23]/v1", true), ("http://localhost:1/", true),
    ("http://127.0.0.2/", true), ("https://a.example/", true), ("http://a.example/", false),
    ("http://10.0.0.1/", false),
    ("http://127.0.0.1.example/", false), ("http://127.0.0.1@a.example/", false), ("127.0.0.1", false),
  ])
  func `A container's token crosses no network in the clear`(url: String, isAllowed: Bool) {
    let found = source(["AWS_CONTAINER_CREDENTIALS_FULL_URI": url])
    #expect(isAllowed ? found == "container \(url)" : found.contains("must be an https URL"), "\(found)")
  }

  @Test(
    arguments: [
      (["AWS_EC2_METADATA_DISABLED": "True"], "", "there are no credentials"),
      (["AWS_ENDPOINT_URL": "https://store.example"], "", "there are no credentials"),
      (["AWS_ENDPOINT_URL": "https://s3-1.us-east-1.elb.amazonaws.com"], "", "there are no credentials"),
      (["AWS_PROFILE": "typo"], "", "there is no profile [typo]"),
      (["PROGLOG_ARCHIVE_CREDENTIALS_DIR": "/d"], "", "/d has no file AWS_ACCESS_KEY_ID"),
      (["AWS_ROLE_ARN": "r"], "", "AWS_WEB_IDENTITY_TOKEN_FILE is not"),
      (["AWS_SECRET_ACCESS_KEY": "s"], "", "AWS_ACCESS_KEY_ID is not"),
      (["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": ".example/"], "", "must begin with a slash"),
      ([:], "[default]\nrole_arn = r\nsource_profile = p", "role_arn, which is not supported"),
      ([:], "[default]\nsso_session = s", "sso_session, which is not supported"),
      ([:], "[default]\ncredential_process = a 'b", "ends within quotes"),
    ] as [([String: String], String, String)])
  func `The instance's role does not stand in for something else that was meant`(
    variables: [String: String], config: String, expected: String
  ) {
    #expect(source(variables, config: config).contains(expected))
  }

  @Test func `Only calls over TLS go through a proxy, and none goes past one that cannot be used`() throws {
    func isProxied(_ origin: String, _ variables: Variables, mayUseProxy: Bool = true) throws -> Bool {
      let call = HTTPCall(
        method: "GET", endpoint: try Endpoint(origin, from: ""), target: "/", headers: [:], maximumBytes: 0,
        mayUseProxy: mayUseProxy)
      return try call.proxy { variables[$0] } != nil
    }
    let both = ["https_proxy": "p:1", "HTTP_PROXY": "p:1", "NO_PROXY": ".internal"]
    #expect(
      try ["https://h", "http://h", "https://h.internal"].map { try isProxied($0, both) } == [true, false, false])
    #expect(try !isProxied("https://h", both, mayUseProxy: false))
    #expect(throws: ArchiveError.self) { try isProxied("https://h", ["HTTPS_PROXY": "socks5://p"]) }
  }
}
