import Basics
import CommitLog
import LogFormat
import Logging
import ReplicatedState
import Testing

@testable import ConfigFiles
@testable import Logd

@Suite struct ConfigurationTests {
  private func resolve(
    flags: [SettingKey: String] = [:], environment: [String: String] = [:], yaml: String = ""
  ) throws -> NodeConfiguration {
    var settings = try RawSettings(yaml: yaml, file: "logd.yaml")
    settings.override(with: try RawSettings(environment: environment))
    settings.override(with: RawSettings(flags: flags))
    return try NodeConfiguration(settings, hostName: "host")
  }

  @Test("with nothing set, every value is the default")
  func defaults() throws {
    #expect(try resolve() == NodeConfiguration(nodeName: "host"))
  }

  /// Settings without which one is refused.
  private static func companions(of key: SettingKey) -> [SettingKey: String] {
    let tls: [SettingKey] = [
      .serverCertificateFile, .serverKeyFile, .serverCAFile, .peerCertificateFile, .peerKeyFile, .peerCAFile,
    ]
    let rules: [SettingKey] = [.aclModelFile, .aclPolicyFile]
    let needed = tls.contains(key) ? tls : rules.contains(key) ? tls + rules : []
    return Dictionary(uniqueKeysWithValues: needed.map { ($0, "/files/\($0.rawValue)") })
  }

  @Test(
    "half of TLS, rules without names, and a part of what belongs together are refused",
    arguments: [
      ([.serverCertificateFile], "--server-tls-key-file and --server-tls-ca-file are missing"),
      ([.aclModelFile], "--acl-policy-file is missing"),
      ([.serverCertificateFile, .serverKeyFile, .serverCAFile], "only one of the two would use TLS"),
      ([.peerCertificateFile, .peerKeyFile, .peerCAFile], "only one of the two would use TLS"),
      ([.aclModelFile, .aclPolicyFile], "without TLS, clients cannot be identified"),
    ] as [([SettingKey], String)])
  func halfSecure(keys: [SettingKey], says: String) {
    let error = #expect(throws: ConfigurationError.self) {
      try resolve(flags: Dictionary(uniqueKeysWithValues: keys.map { ($0, "/files/\($0.rawValue)") }))
    }
    #expect(error?.description.contains(says) == true, "\(String(describing: error))")
  }

  @Test("with certificates the network is bound, without them only where that is asked for")
  func network() throws {
    var flags = Self.companions(of: .serverKeyFile)
    flags[.bindAddress] = "0.0.0.0:8401"
    #expect(try resolve(flags: flags).bindAddress.host == "0.0.0.0")
    #expect(throws: ConfigurationError.self) { try resolve(flags: [.bindAddress: "0.0.0.0:8401"]) }
  }

  @Test(
    "all addresses of IPv4 are all addresses where gossip is told at one of IPv6, as in a pod without IPv4",
    arguments: [
      ("0.0.0.0:8401", "[fd00::7]:8401", "[::]:8401"), ("0.0.0.0:8401", "[10.0.0.7]:8401", "0.0.0.0:8401"),
      ("0.0.0.0:8401", "node.example:8401", "0.0.0.0:8401"), ("10.0.0.7:8401", "[fd00::7]:8401", "10.0.0.7:8401"),
      ("[::]:8401", "10.0.0.7:8401", "[::]:8401"),
    ])
  func everywhere(bind: String, advertised: String, listens: String) throws {
    let configuration = try resolve(
      flags: [.bindAddress: bind, .advertiseGossipAddress: advertised, .allowPlaintextOnNetwork: "true"])
    #expect("\(configuration.bindAddress)" == listens)
    #expect(configuration.advertiseGossipAddress == HostPort(advertised))
  }

  @Test("flags win over the environment, which wins over the file")
  func precedence() throws {
    let yaml = "rpc-port: 1\nhttp-port: 2\nops-port: 3"
    let environment = ["LOGD_RPC_PORT": "11", "LOGD_HTTP_PORT": "12", "HOME": "/root"]
    let resolved = try resolve(flags: [.rpcPort: "21"], environment: environment, yaml: yaml)
    #expect([resolved.rpcPort, resolved.httpPort, resolved.opsPort] == [21, 12, 3])
  }

  @Test("variables that Kubernetes makes of a Service named logd are no settings")
  func serviceLinks() throws {
    let environment = [
      "LOGD_SERVICE_HOST": "10.96.0.7", "LOGD_SERVICE_PORT": "8400", "LOGD_SERVICE_PORT_RPC": "8400",
      "LOGD_PORT": "tcp://10.96.0.7:8400", "LOGD_PORT_8400_TCP": "tcp://10.96.0.7:8400",
      "LOGD_PORT_8400_TCP_ADDR": "10.96.0.7", "LOGD_RPC_PORT": "tcp://10.96.0.7:8400",
    ]
    #expect(try resolve(environment: environment) == NodeConfiguration(nodeName: "host"))
  }

  @Test(
    "sizes are read as people write them",
    arguments: [
      ("2097152", 2_097_152), ("2_097_152", 2_097_152), ("2097152B", 2_097_152), ("2048KiB", 2_097_152),
      ("3MiB", 3_145_728), ("3 MiB", 3_145_728), ("3mib", 3_145_728), ("3Mi", 3_145_728), ("3MB", 3_000_000),
      ("3 mb", 3_000_000), ("3M", 3_000_000), ("1GiB", 1_073_741_824), ("1.5GiB", 1_610_612_736),
      ("1.5GB", 1_500_000_000), ("0.001TB", 1_000_000_000), (" 3MiB\r\n", 3_145_728),
    ] as [(String, Int)])
  func sizes(text: String, bytes: Int) throws {
    #expect(try resolve(flags: [.maximumStoreBytes: text]).maximumStoreBytes == bytes)
    #expect(try resolve(flags: [.maximumStoreBytes: Quantity.text(bytes: bytes)]).maximumStoreBytes == bytes)
  }

  @Test(
    "sizes are shown with the unit that people would take",
    arguments: [(0, "0"), (1023, "1023"), (3_145_728, "3MiB"), (10_000_000_000, "10GB"), (1 << 40, "1TiB")])
  func sizeTexts(bytes: Int, text: String) {
    #expect(Quantity.text(bytes: bytes) == text)
  }

  @Test(
    "durations are read as people write them",
    arguments: [
      ("1500ms", 1500), ("10s", 10_000), ("10 sec", 10_000), ("1.5s", 1500), ("5m", 300_000), ("5min", 300_000),
      ("1h30m", 5_400_000), ("168h0m", 604_800_000), ("168h0m0s", 604_800_000), ("7d", 604_800_000),
      ("1w", 604_800_000), ("1d 12h", 129_600_000), ("0", 0), ("0s", 0),
    ] as [(String, Int)])
  func durations(text: String, milliseconds: Int) throws {
    let age = Duration.milliseconds(milliseconds)
    #expect(try resolve(flags: [.retentionAge: text]).retentionAge == age)
    #expect(try resolve(flags: [.retentionAge: Quantity.text(duration: age)]).retentionAge == age)
  }

  @Test(
    "yes and no are read in all the words for them",
    arguments: [("true", "false"), ("TRUE", "False"), ("yes", "NO"), ("on", "off"), ("1", "0")])
  func words(yes: String, no: String) throws {
    #expect(try resolve(yaml: "bootstrap: \(yes)").bootstrap)
    #expect(try !resolve(flags: [.bootstrap: no], yaml: "bootstrap: \(yes)").bootstrap)
  }

  @Test("a level is known by its usual names", arguments: ["warn", "WARN", "warning", "Warning"])
  func levels(text: String) throws {
    #expect(try resolve(environment: ["LOGD_LOG_LEVEL": text]).logLevel == .warning)
  }

  @Test("a node may be called what gossip takes, whoever gives the name")
  func names() throws {
    let longest = String(repeating: "n", count: 253)
    #expect(try resolve(flags: [.nodeName: longest]).nodeName == longest)
    let error = #expect(throws: ConfigurationError.self) { try resolve(yaml: "node-name: \(longest)n") }
    #expect(
      error?.description
        == "logd.yaml:1 (node-name): a name of 254 bytes is longer than the 253 that DNS allows; "
        + "use 1 to 253 letters, digits, hyphens, dots and underscores")
    let host = #expect(throws: ConfigurationError.self) { try NodeConfiguration(RawSettings(), hostName: "(none)") }
    #expect(
      host?.description.hasPrefix("node-name: the host's name, \"(none)\", is not a valid node name; set one") == true)
  }

  // MARK: The file

  @Test(
    "one list, one text with commas, and a list of YAML are the same",
    arguments: [
      "a:1,[::1]:2", "'a:1, [::1]:2'", "[a:1, '[::1]:2']", "\n  - a:1\n  - '[::1]:2'", "\n- a:1\n- \"[::1]:2\"",
    ])
  func lists(text: String) throws {
    #expect(
      try resolve(yaml: "start-join-addrs: \(text)").startJoinAddresses
        == [HostPort(host: "a", port: 1), HostPort(host: "::1", port: 2)])
  }

  @Test(
    "a key is known in any letter case, with hyphens, underscores or neither",
    arguments: ["rpc-port", "RPC-PORT", "rpc_port", "Rpc_Port", "rpcPort", "\"rpc-port\""])
  func spellings(name: String) throws {
    #expect(try resolve(yaml: "---\n\(name): \"9400\"\n...\n").rpcPort == 9400)
  }

  @Test("a setting that is left open is not set", arguments: ["", " null", " ~", " NULL", " # later"])
  func nothing(text: String) throws {
    #expect(try resolve(yaml: "data-dir:\(text)\nrpc-port: 9400") == resolve(yaml: "rpc-port: 9400"))
  }

  @Test(
    "what the file cannot mean is refused with its line",
    arguments: [
      ("rpc-port: 1\nrpc-port: 2", "logd.yaml:1: rpc-port appears more than once"),
      ("rpc-port: 1\nRPC_PORT: 2", "logd.yaml:2 (RPC_PORT): rpc-port is already set by logd.yaml:1 (rpc-port)"),
      ("http-port: 1\nrpc-port:\u{A0}9400", "logd.yaml:2: it contains a no-break space (U+00A0)"),
      ("http-port: 1\ndata-dir: /log\u{A0}# here", "logd.yaml:2: it contains a no-break space (U+00A0)"),
      ("http-port: 1\n\trpc-port: 2", "logd.yaml:2: it starts with a tab; indent it with spaces"),
      ("rpc-port=9400", "logd.yaml:1: this is not a mapping"), ("- rpc-port: 1", "logd.yaml:1: this is not a mapping"),
      ("rpc-port: 1\n---\nrpc-port: 2", "logd.yaml:2: this is not valid YAML: expected a single document"),
      ("rpc-port: [1]", "the value is a list or a mapping"),
      ("start-join-addrs: {a: 1}", "write one value, or a list of them"), ("data-dir: ''", "the value is empty"),
    ])
  func brokenFiles(yaml: String, says: String) {
    let error = #expect(throws: ConfigurationError.self) { try resolve(yaml: yaml) }
    #expect(error?.description.contains(says) == true, "\(String(describing: error))")
    #expect(error?.description.contains("\n") == false)
  }

  @Test("~ is the user's directory in every path, and in nothing else")
  func home() throws {
    func expand(_ text: String, home: String? = "/home/me", isThere: Bool = false) throws -> String? {
      var settings = RawSettings(flags: [.dataDirectory: text, .nodeName: "~"])
      try settings.expandHome(home) { _ in isThere }
      #expect(settings[.nodeName]?.text == "~")
      return settings[.dataDirectory]?.text
    }
    #expect(try expand("~/log") == "/home/me/log")
    #expect(try expand("~") == "/home/me")
    #expect(try expand("./~/log") == "./~/log")
    #expect(throws: ConfigurationError.self) { try expand("~me/log") }
    #expect(throws: ConfigurationError.self) { try expand("~/log", home: nil) }
    // A log that was written there before ~ was read.
    #expect(throws: ConfigurationError.self) { try expand("~/log", isThere: true) }
  }

  @Test("retention keeps everything unless it is limited, and 0 is no limit")
  func retention() throws {
    #expect(try resolve().retention == RetentionPolicy())
    #expect(try resolve(flags: [.retentionBytes: "0", .retentionAge: "0s"]).retention == RetentionPolicy())
    let limited = try resolve(flags: [.retentionBytes: "2GiB", .retentionAge: "7d"])
    #expect(limited.retention == RetentionPolicy(maximumBytes: 2 << 30, maximumAge: .seconds(7 * 86_400)))
  }

  @Test(
    "what cannot be used is refused, with its origin",
    arguments: [
      (SettingKey.rpcPort, "65536", "is not a valid port"), (.rpcPort, "-1", "is not a valid port"),
      (.maximumStoreBytes, "4kb", "is out of range"), (.maximumStoreBytes, "64 apples", "is not a valid size"),
      (.maximumStoreBytes, "64m", "one size to Docker and another to Kubernetes"),
      (.maximumStoreBytes, "64,000", "is not a valid size"), (.maximumStoreBytes, "64.000", "a fraction of a byte"),
      (.maximumStoreBytes, "1MiB2KiB", "is not a valid size"), (.maximumStoreBytes, "_1", "is not a valid size"),
      (.maximumStoreBytes, "9999999999999GiB", "is out of range"), (.shutdownTimeout, "10", "is not a valid duration"),
      (.maximumStoreBytes, "1MiB", "a record of 1048576 bytes does not fit"),
      (.nodeName, "a b", "is not a valid node name"),
      (.nodeName, "", "is empty"), (.dataDirectory, "", "is empty"),
      (.bindAddress, "::1:8401", "is not a valid address"), (.bindAddress, "localhost", "is not a valid address"),
      (.allowPlaintextOnNetwork, "maybe", "neither true nor false"), (.logFormat, "xml", "not one of the choices"),
      (.retentionAge, "7", "is not a valid duration"), (.retentionBytes, "all", "is not a valid size"),
      (.retentionInterval, "0s", "must not be 0"), (.retentionAge, "0.1ms", "a fraction of a millisecond"),
      (.retentionAge, "2000000d", "is out of range"), (.retentionAge, "7M", "is not a valid duration"),
      (.dataDirectory, "/log ", "a blank at an end"), (.dataDirectory, "/log\u{200B}", "an invisible character"),
      (.opsPort, "8080", "ops-port and http-port both ask for port 8080"),
    ] as [(SettingKey, String, String)])
  func refused(key: SettingKey, text: String, problem: String) {
    let error = #expect(throws: ConfigurationError.self) { try resolve(flags: [key: text]) }
    #expect(error?.origin == "--\(key.rawValue)")
    #expect(error?.problem.contains(problem) == true, "\(String(describing: error))")
  }

  @Test("beyond loopback there is no plaintext unless it was asked for")
  func plaintext() throws {
    #expect(throws: ConfigurationError.self) { try resolve(flags: [.bindAddress: "10.0.0.1:8401"]) }
    let open = try resolve(flags: [.bindAddress: "[::]:8401", .allowPlaintextOnNetwork: "true"])
    #expect(open.bindAddress == HostPort(host: "::", port: 8401))
    #expect(open.bindAddress.description == "[::]:8401")
  }
}
