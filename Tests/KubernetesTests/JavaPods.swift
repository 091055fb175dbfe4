import Foundation
import TestSupport

/// Pods that run Kafka's Java client and have no configuration but a user's Secret.
///
/// They mount this machine's JDK and libraries, so they only work where the node is this machine, as with hack/kube.
struct JavaPods {
  static let kafkaHome = ProcessInfo.processInfo.environment["KAFKA_HOME"] ?? ""

  /// `produce` writes 100 records. `consume` prints what it reads, and ends when its group has committed all of them.
  private static let source = """
    import java.io.FileReader;
    import java.time.Duration;
    import java.util.*;
    import org.apache.kafka.clients.consumer.*;
    import org.apache.kafka.clients.producer.*;
    import org.apache.kafka.common.*;
    import org.apache.kafka.common.serialization.*;

    public class Client {
      static final String TOPIC = "shop.orders";

      public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        settings.load(new FileReader(arguments[1]));
        while (true) {
          try {
            if (arguments[0].equals("produce")) produce(settings); else consume(settings);
            return;
          } catch (Exception error) {
            // Rules and passwords take up to a minute to reach the servers.
            System.out.println(error);
            Thread.sleep(1000);
          }
        }
      }

      static void produce(Properties settings) throws Exception {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
          for (int n = 0; n < 100; n++) producer.send(new ProducerRecord<>(TOPIC, n % 2, null, "order " + n)).get();
        }
      }

      static void consume(Properties settings) {
        settings.put("group.id", "shop.readers");
        settings.put("auto.offset.reset", "earliest");
        var partitions = Set.of(new TopicPartition(TOPIC, 0), new TopicPartition(TOPIC, 1));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
          consumer.subscribe(List.of(TOPIC));
          while (consumer.committed(partitions).values().stream().mapToLong(c -> c == null ? 0 : c.offset()).sum() < 100) {
            var records = consumer.poll(Duration.ofMillis(500));
            for (var record : records) System.out.println(record.value());
            if (!records.isEmpty()) consumer.commitSync();
          }
        }
      }
    }
    """

  private let directory: TemporaryDirectory
  private let java: String
  private let hostPaths: [String]

  init() async throws {
    directory = try TemporaryDirectory()
    let script = """
      cp -L "$KAFKA_HOME"/libs/kafka-clients-*.jar "$KAFKA_HOME"/libs/slf4j-api-*.jar .
      javac -cp './*' Client.java
      chmod -R a+rX .
      home=$(dirname "$(dirname "$(readlink -f "$(command -v java)")")")
      echo "$home"
      dirname "$(dirname "$(readlink -f "$home/conf/security/java.security")")"
      """
    try Self.source.write(toFile: directory.file("Client.java"), atomically: true, encoding: .utf8)
    let result = try await run(
      "/usr/bin/env", ["KAFKA_HOME=\(Self.kafkaHome)", "bash", "-ec", "cd \"$0\"\n\(script)", directory.path],
      within: .seconds(120))
    // The JDK, and its configuration, which Debian keeps in /etc.
    let paths = result.output.split(separator: "\n").map(String.init)
    guard result.status == 0, paths.count == 2 else { throw Cluster.Failure(description: "\(result)") }
    java = "\(paths[0])/bin/java"
    hostPaths = ["/usr/lib"] + paths.filter { !$0.hasPrefix("/usr/lib/") }
  }

  func start(_ name: String, _ role: String, secret: String, in namespace: String) async throws {
    let paths = hostPaths.map { (host: $0, pod: $0) } + [(host: directory.path, pod: "/client")]
    var volumes: [[String: Any]] = [["name": "user", "secret": ["secretName": secret]]]
    var mounts: [[String: Any]] = [["name": "user", "mountPath": "/user"]]
    for (number, path) in paths.enumerated() {
      volumes.append(["name": "host-\(number)", "hostPath": ["path": path.host]])
      mounts.append(["name": "host-\(number)", "mountPath": path.pod, "readOnly": true])
    }
    let container: [String: Any] = [
      "name": "client", "image": ProcessInfo.processInfo.environment["PROGLOG_LOGD_IMAGE"] ?? "",
      "imagePullPolicy": "Never", "volumeMounts": mounts, "resources": ["requests": ["cpu": "50m"]],
      "command": [
        java, "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", "/client:/client/*", "Client", role,
        "/user/kafka.properties",
      ],
    ]
    let spec: [String: Any] = [
      "restartPolicy": "Never", "terminationGracePeriodSeconds": 1, "containers": [container], "volumes": volumes,
    ]
    let pod: [String: Any] = ["apiVersion": "v1", "kind": "Pod", "metadata": ["name": name], "spec": spec]
    let json = try JSONSerialization.data(withJSONObject: pod)
    try await Cluster.kubectl("create", "-n", namespace, "-f", "-", input: String(decoding: json, as: UTF8.self))
  }

  /// Returns a pod's output once it has succeeded.
  func output(of name: String, in namespace: String) async throws -> String {
    let phase = try? await Cluster.eventually("Pod \(name) has ended") { () -> String? in
      let phase = try await Cluster.kubectl("get", "pod", name, "-n", namespace, "-o", "jsonpath={.status.phase}")
      return ["Succeeded", "Failed"].contains(phase) ? phase : nil
    }
    let logs = try await Cluster.tryKubectl(["logs", name, "-n", namespace])
    guard phase == "Succeeded" else {
      throw Cluster.Failure(description: "Pod \(name) is \(phase ?? "not done"): \(logs.output)\(logs.errors)")
    }
    return logs.output
  }
}
