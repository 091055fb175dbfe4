import Basics
import HTTPAPI
import KafkaServer
import Transport

/// The commands to try next, for a person who has started a node in a terminal.
struct Banner {
  let configuration: NodeConfiguration
  let rpc: HostPort
  let http: HostPort
  let ops: HostPort
  /// The address of the first listener for Kafka's clients, if there is any.
  let kafka: HostPort?

  var text: String {
    let value = configuration.httpValues == .text ? "hello" : "aGVsbG8K"
    let url = authorities == nil ? "\(http)" : "https://\(http)"
    let curl = "curl" + tlsFlags("--cacert ", "--cert ", "--key ")
    let lines =
      kafkaLines + [
        #"Append:  \#(curl) -X POST \#(url) -d '{"record":{"value":"\#(value)"}}'"#,
        "         logctl produce \(logctlFlags) hello",
        #"Read:    \#(curl) -X GET \#(url) -d '{"offset":0}'"#,
        "         logctl consume \(logctlFlags) --from 0 --follow",
        "Look:    curl \(ops)/metrics",
        "Stop:    Ctrl-C",
      ]
    return "\n" + lines.joined(separator: "\n") + "\n"
  }

  private var kafkaLines: [String] {
    guard let kafka else { return ["Kafka:   off; set --kafka-port, usually to \(KafkaSettings.usualPort)"] }
    let ssl = tlsFlags(
      "-X security.protocol=ssl -X ssl.ca.location=", "-X ssl.certificate.location=", "-X ssl.key.location=")
    let kcat = "kcat -b \(kafka)" + (configuration.kafkaListeners.first?.security.usesTLS == true ? ssl : "")
    let create = configuration.kafka.partitionsOfNewTopics == nil ? ["logctl topics create orders \(logctlFlags)"] : []
    return ["Kafka:   bootstrap.servers=\(kafka)"]
      + (create + ["echo hello | \(kcat) -P -t orders", "\(kcat) -C -t orders"]).map { "         " + $0 }
  }

  private var authorities: String? { configuration.serverTLS?.authorities }

  private var logctlFlags: String {
    "--addr \(rpc)" + tlsFlags("--tls-ca-file ", "--tls-cert-file ", "--tls-key-file ")
  }

  /// Empty without TLS. A client needs a certificate of its own, whose file is not known here.
  private func tlsFlags(_ authority: String, _ certificate: String, _ key: String) -> String {
    authorities.map { " \(authority)\($0) \(certificate)CLIENT.pem \(key)CLIENT-key.pem" } ?? ""
  }
}
