import Basics
import Testing

@testable import KafkaServer
@testable import Logd

@Suite struct ListenerSettingsTests {
  private static let tls: [SettingKey: String] = [
    .serverCertificateFile: "c", .serverKeyFile: "k", .serverCAFile: "a", .peerCertificateFile: "c", .peerKeyFile: "k",
    .peerCAFile: "a",
  ]
  private static let tokens = tls.merging([.tokenIssuer: "i", .tokenAudience: "a", .tokenKeys: "keys"]) { $1 }
  private static let network = tls.merging([.bindAddress: "0.0.0.0:8401"]) { $1 }

  private func listeners(_ text: String?, _ others: [SettingKey: String] = [:]) throws -> [KafkaListener] {
    var flags = others
    flags[.kafkaListener] = text
    return try NodeConfiguration(RawSettings(flags: flags), hostName: "host").kafkaListeners.map { listener in
      var listener = listener
      listener.portFlag = nil
      return listener
    }
  }

  @Test func `The earlier flags are shorthand for two listeners`() throws {
    let short: [SettingKey: String] = [
      .kafkaPort: "1", .kafkaAdvertise: "a:2", .kafkaExternalPort: "3", .kafkaAddressesFile: "f",
      .kafkaExternalCertificateFile: "x", .kafkaExternalKeyFile: "y",
    ]
    let long = "name=first,port=1,advertise=a:2; name=second,port=3,addresses-file=f,cert-file=x,key-file=y"
    var expected = try listeners(long, Self.tokens)
    expected[0].name = "default"
    expected[1].name = "external"
    #expect(try listeners(nil, Self.tokens.merging(short) { $1 }) == expected)
  }

  @Test(
    arguments: [
      ("", [:], "tls=false,login=none"),
      ("", [.kafkaUsersFile: "u", .development: "true"], "tls=false,login=password"),
      ("", tls, "tls=true,login=certificate+password"), ("", tokens, "tls=true,login=certificate+password+token"),
      ("tls=false", tokens, "tls=false,login=password"),
      ("login=none+certificate", tls, "tls=true,login=certificate+none"),
    ] as [(String, [SettingKey: String], String)])
  func `A listener is open only if that is asked for, or the node can check no login`(
    fields: String, others: [SettingKey: String], security: String
  ) throws {
    #expect(try listeners("name=a,port=1,\(fields)", others).map(\.security.description) == [security])
  }

  @Test(
    arguments: [
      ([:], "10.0.0.7"), ([.advertiseGossipAddress: "gossip.example:1"], "gossip.example"),
      ([.advertiseGossipAddress: "gossip.example:1", .advertiseRPCAddress: "rpc.example:1"], "rpc.example"),
      ([.bindAddress: "10.0.0.8:8401"], "10.0.0.8"),
    ] as [([SettingKey: String], String)])
  func `A node that listens on all addresses advertises one of them`(flags: [SettingKey: String], host: String) throws {
    var configuration = try NodeConfiguration(RawSettings(flags: Self.network.merging(flags) { $1 }), hostName: "host")
    configuration.machineHost = "10.0.0.7"
    #expect(configuration.advertisedHost == host)
  }

  @Test func `Each item of the file's list is a listener, and none takes a field of another`() throws {
    func configuration(_ list: String) throws -> NodeConfiguration {
      try NodeConfiguration(RawSettings(yaml: "kafka-listener:\n\(list)", file: "f"), hostName: "host")
    }
    #expect(try configuration("- name=a,port=1\n- port=2, name=b").kafkaListeners.map(\.port) == [1, 2])
    #expect(throws: ConfigurationError.self) { try configuration("- name=a,port=1\n- login=none") }
  }

  @Test(
    arguments: [
      ("name=a,port=1;name=b,port=1", [:], "listener b and listener a both ask for port 1"),
      ("name=a,port=8400", [:], "listener a and rpc-port both ask for port 8400"),
      ("name=a,port=1;name=a,port=2", [:], "two listeners have the name a"),
      ("name=default,port=1", [:], "is reserved"), ("name=external,port=1", [:], "is reserved"),
      ("name=a,port=1,name=b,port=2", [:], "has name twice"), ("port=1", [:], "lacks a name or a port"),
      ("name=A,port=1", [:], "not a valid name"), ("name=a,port=x", [:], "listener a: \"x\" is not a valid port"),
      ("PLAINTEXT://:9092", [:], "is not a field of a listener"),
      ("name=a,port=1,login=password,token", tokens, "and + between logins"),
      ("name=a,port=1,login=+", tls, "use certificate, password, token, none"),
      ("name=a,port=1,tls=false,login=certificate", tls, "listener a: a login by certificate needs TLS"),
      ("name=a,port=1,tls=true", [:], "the node has none"),
      ("name=a,port=1,login=password", [:], "passwords need the node's certificates"),
      ("name=a,port=1", [.kafkaUsersFile: "u"], "gRPC and HTTP are open to all"),
      (
        "name=a,port=1",
        [.kafkaUsersFile: "u", .development: "true", .bindAddress: "0.0.0.0:8401", .allowPlaintextOnNetwork: "true"],
        "gRPC and HTTP are open to all"
      ),
      ("name=a,port=1,login=token", tls, "accepts no tokens"),
      ("name=a,port=1,login=none+password", tls, "cannot be combined"),
      ("name=a,port=1,cert-file=x", tls, "only one of cert-file and key-file"),
      ("name=a,port=1,tls=false,cert-file=x,key-file=y", tls, "but no TLS"),
      ("name=a,port=1,advertise=h:1,one-address=h:2", [:], "given twice"),
      ("name=a,port=1,one-address=h:0", [:], "port 0"),
      ("name=a,port=1,advertise=[::]:1", [:], "names no machine"),
      ("name=a,port=1,advertise=${HOSTNAME}:1", [:], "not expanded"),
      ("name=a,port=1", [.kafkaAdvertise: "0.0.0.0:1", .kafkaPort: "2"], "names no machine"),
      ("name=a,port=1", [.advertiseRPCAddress: "$POD_IP:1"], "not expanded"),
      ("name=a,port=1", [.advertiseGossipAddress: "[::]:1"], "names no machine"),
      ("name=a,port=1,tls=false,advertise=h:1", network, "--allow-plaintext-on-network"),
      ("name=a,port=1", [.kafkaAdvertise: "h:1"], "the address of --kafka-port"),
      ((0...10).map { "name=l\($0),port=0" }.joined(separator: ";"), [:], "use at most 10"),
    ] as [(String, [SettingKey: String], String)])
  func `What is wrong is refused by name`(text: String, others: [SettingKey: String], message: String) {
    let error = #expect(throws: ConfigurationError.self) { try listeners(text, others) }
    #expect(error?.description.contains(message) == true)
  }
}
