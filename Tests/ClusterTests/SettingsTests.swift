import Foundation
import TestSupport
import Testing

@testable import Logd

/// Every setting on its whole way: through the command line of a real `logd`, which says what it has understood.
@Suite(.enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"))
struct SettingsTests {
  enum Source: CaseIterable { case flag, variable, file }

  /// Another value than the default, if there is one, as `--check-config` prints it. Whoever adds a setting is asked for one
  /// here.
  private static func sample(_ key: SettingKey) -> String {
    switch key {
    case .nodeName, .kafkaRack: "other"
    case .bindAddress, .advertiseRPCAddress, .advertiseGossipAddress, .kafkaAdvertise: "127.0.0.2:9401"
    case .startJoinAddresses: "127.0.0.2:9401,a.example:9402"
    case .membership: "managed"
    case .dataDirectory, .clientAddressesFile, .gossipKeyringFile, .aclModelFile, .aclPolicyFile,
      .serverCertificateFile, .serverKeyFile, .serverCAFile, .peerCertificateFile, .peerKeyFile, .peerCAFile,
      .tracesFile, .kafkaAddressesFile, .kafkaRacksFile, .kafkaUsersFile, .limitsFile:
      "/nowhere/\(key.rawValue)"
    case .aclSubject: "uri"
    case .rpcPort: "9400"
    case .httpPort: "9080"
    case .httpValues: "text"
    case .opsPort: "9402"
    case .registryPort: "9081"
    case .bootstrap, .allowPlaintextOnNetwork, .kafkaFollowerReads, .noDirectIO, .noForwarding, .reader: "true"
    case .proxyProtocolFrom: "192.0.2.9,2001:db8::/32"
    case .httpAllowedOrigins: "https://a.example,http://b.example:3000"
    case .initialClusterVersion: newestClusterVersion
    case .development: "true"
    case .electionTimeout: "2s"
    case .heartbeatInterval: "50ms"
    case .maximumStoreBytes, .maximumInflightBytes: "9MiB"
    case .maximumIndexBytes, .maximumRecordBytes, .maximumBatchBytes, .preallocationBytes, .tailCacheBytes: "8KiB"
    case .retentionBytes, .localBytes: "1GiB"
    case .retentionAge: "7d"
    case .shutdownTimeout, .retentionInterval, .maximumStaleness: "3s"
    case .kafkaPort: "9192"
    case .kafkaListener: "name=a,port=9195,tls=false,login=password+token;name=b,port=9196,one-address=a.example:9092"
    case .kafkaExternalPort: "9194"
    case .kafkaExternalCertificateFile, .kafkaExternalKeyFile: "/nowhere/\(key.rawValue)"
    case .kafkaAutoCreate, .ioThreads, .maximumMetricSeries: "4"
    case .mergeRate, .scrubRate: "1MiB"
    case .scrubInterval: "2h"
    case .archiveURL: "s3://backups/logs"
    case .archiveInterval, .archiveRetention: "5m"
    case .tokenIssuer, .tokenAudience, .tokenSubjectClaim: "other"
    case .tokenKeys: "https://issuer.invalid/keys"
    case .tokenKeysCAFile: "/nowhere/\(key.rawValue)"
    case .tokenKeysRefresh, .tokenClockSkew: "1m"
    case .eraseWithin: "30d"
    case .offsetsRetention: "45d"
    case .logLevel: "debug"
    case .logFormat: "json"
    }
  }

  /// Parses the output of `--check-config`, keyed by setting name.
  private static func report(_ output: String) -> [String: (value: String, origin: String)] {
    var settings: [String: (value: String, origin: String)] = [:]
    for line in output.split(separator: "\n") where !line.hasPrefix("#") {
      let halves = line.components(separatedBy: "  # ")
      let (name, value) = (halves[0].prefix { $0 != ":" }, halves[0].drop { $0 != ":" }.dropFirst())
      settings[String(name)] = (value.trimmingCharacters(in: .whitespaces), halves.dropFirst().joined())
    }
    return settings
  }

  @Test(
    "each setting is heard as a flag, as a variable and as a key of the file",
    arguments: Source.allCases, [SettingKey.bootstrap, .startJoinAddresses])
  func everySetting(source: Source, leftOut: SettingKey) async throws {
    let directory = try TemporaryDirectory()
    // A reading member needs addresses to join, and cannot start a cluster.
    let keys = SettingKey.allCases.filter { $0 != leftOut && $0 != (leftOut == .bootstrap ? .development : .reader) }
    let file = directory.file("logd.yaml")
    let lines = source == .file ? keys.map { "\($0.rawValue): \(Self.sample($0))\n" } : []
    try lines.joined().write(toFile: file, atomically: true, encoding: .utf8)
    let result = try await run(
      Products.path("logd"),
      ["--check-config", "--config-file", file]
        + (source == .flag ? keys.flatMap { ["--\($0.rawValue)", Self.sample($0)] } : []),
      environment: source == .variable
        ? Dictionary(uniqueKeysWithValues: keys.map { ($0.environmentName, Self.sample($0)) }) : [:])
    let report = Self.report(result.output)
    #expect(report.count == SettingKey.allCases.count, "\(result.output)\(result.errors)")
    for (index, key) in keys.enumerated() {
      let origin =
        switch source {
        case .flag: "--\(key.rawValue)"
        case .variable: key.environmentName
        case .file: "\(file):\(index + 1) (\(key.rawValue))"
        }
      #expect(report[key.rawValue]?.value == Self.sample(key))
      #expect(report[key.rawValue]?.origin == origin)
    }
    #expect(report[leftOut.rawValue]?.origin == "default")
  }

  @Test("what --check-config prints is a file with the same settings")
  func reportIsAFile() async throws {
    let directory = try TemporaryDirectory()
    let flags = [
      "--bootstrap", "--data-dir", directory.file("it's # a log"), "--advertise-rpc-addr", "[::1]:8400",
      "--retention-age", "36h", "--max-store-bytes", "10MB", "--node-name", "null",
    ]
    let first = try await run(Products.path("logd"), ["--check-config"] + flags)
    #expect(first.status == 0, "\(first.errors)")
    try first.output.write(toFile: directory.file("logd.yaml"), atomically: true, encoding: .utf8)
    let second = try await run(
      Products.path("logd"), ["--check-config"], environment: ["LOGD_CONFIG_FILE": directory.file("logd.yaml")])
    #expect(second.status == 0, "\(second.errors)")
    #expect(Self.report(second.output).mapValues { $0.value } == Self.report(first.output).mapValues { $0.value })
    #expect(!FileManager.default.fileExists(atPath: directory.file("it's # a log")), "it started something")
  }

  @Test(
    "a toggle is given alone, with a value, and as the last argument",
    arguments: [
      (["--bootstrap"], "true"), (["--bootstrap", "true"], "true"), (["--bootstrap=false"], "false"),
      (["--bootstrap", "--node-name", "a"], "true"), (["--bootstrap", "no", "--node-name", "a"], "false"),
    ])
  func toggles(arguments: [String], value: String) async throws {
    let result = try await run(Products.path("logd"), ["--check-config"] + arguments)
    #expect(result.status == 0, "\(result.errors)")
    #expect(Self.report(result.output)["bootstrap"]?.value == value)
  }

  @Test("--dev stands for other settings, which can still be set")
  func development() async throws {
    let report = Self.report(try await run(Products.path("logd"), ["--check-config", "--dev"]).output)
    #expect(try #require(report["bootstrap"]) == ("true", "--dev"))
    #expect(try #require(report["kafka-auto-create"]) == ("1", "--dev"))
    #expect(report["bind-addr"]?.value == "127.0.0.1:8401")
    let set = try await run(Products.path("logd"), ["--check-config", "--dev", "--kafka-auto-create", "6"])
    #expect(Self.report(set.output)["kafka-auto-create"]?.value == "6")
    let off = try await run(Products.path("logd"), ["--check-config", "--dev=false"], environment: ["LOGD_DEV": "1"])
    #expect(Self.report(off.output)["bootstrap"]?.value == "false")
    let reader = try await run(
      Products.path("logd"), ["--check-config", "--dev", "--reader", "--start-join-addrs", "a:1"])
    #expect(reader.status == 64 && reader.errors.contains("a reading member cannot start a cluster"))
  }

  @Test("addresses to join add up when the flag is given more than once")
  func repeated() async throws {
    let flag = "--start-join-addrs"
    let result = try await run(Products.path("logd"), ["--check-config", flag, "a:1,b:1", flag, "c:1"])
    #expect(Self.report(result.output)["start-join-addrs"]?.value == "a:1,b:1,c:1")
  }

  @Test("--check-config names the setting whose file cannot be used")
  func unusableFile() async throws {
    let directory = try TemporaryDirectory()
    try "[]".write(toFile: directory.file("keyring.json"), atomically: true, encoding: .utf8)
    for (setting, file) in [("gossip-keyring-file", "keyring.json"), ("client-addresses-file", "missing.yaml")] {
      let result = try await run(Products.path("logd"), ["--check-config", "--\(setting)", directory.file(file)])
      #expect(result.status == 64)
      #expect(result.errors.hasPrefix("Error: --\(setting): ") && result.errors.contains(directory.file(file)))
      #expect(result.errors.split(separator: "\n").count == 1, "\(result.errors)")
    }
  }

  @Test("--help has every setting with its default, and commands in whole lines")
  func help() async throws {
    let help = try await run(Products.path("logd"), ["--help"]).output
    let text = help.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    for key in SettingKey.allCases {
      #expect(text.contains("--\(key.rawValue) <") || text.contains("--\(key.rawValue) ["), "\(key.rawValue)")
      if let value = key.setting.defaultText { #expect(text.contains("(default: \(value))")) }
    }
    #expect(help.contains("\n  logd --config-file /etc/proglog/logd.yaml --log-level debug\n"))
    #expect(help.split(separator: "\n").allSatisfy { $0.count <= 80 })
  }

  @Test("the manual has every setting with its default")
  func manual() throws {
    let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent()
    let text = try String(contentsOf: root.appending(path: "docs/reference/settings.md"), encoding: .utf8)
    var defaults: [String: String] = [:]
    for line in text.split(separator: "\n") where line.hasPrefix("| `") {
      let cells = line.split(separator: "|", omittingEmptySubsequences: false).map {
        $0.trimmingCharacters(in: .whitespaces)
      }
      for name in cells[1].split(separator: "`") where name != ", " { defaults[String(name)] = cells[2] }
    }
    for key in SettingKey.allCases {
      let setting = key.setting
      let value = setting.defaultNote ?? setting.defaultText.map { "`\($0)`" } ?? ""
      #expect(defaults[key.rawValue] == value, "\(key.rawValue)")
    }
  }
}
