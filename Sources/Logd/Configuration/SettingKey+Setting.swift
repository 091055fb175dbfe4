import CommitLog
import LogFormat
import Raft
import ReplicatedState
import Replication

extension SettingKey {
  /// The definition of each setting, in the order of the help. The compiler requires a case here for each new key.
  var setting: Setting {
    switch self {
    case .dataDirectory: Setting(.path, \.dataDirectory, "Where the log is stored. One process at a time may use it.")
    case .nodeName:
      Setting(
        .nodeName, \.nodeName, default: "the host's name",
        "The node's name, unique in its cluster. A data directory that has been in a cluster keeps its node's name.")
    case .bindAddress: Setting(.address, \.bindAddress, "Host for every listener, and port for gossip.")
    case .rpcPort: Setting(.port, \.rpcPort, "Port of the gRPC API; 0 picks any free one.")
    case .httpPort: Setting(.port, \.httpPort, "Port of the HTTP/JSON API.")
    case .httpValues:
      Setting(
        .choice("form"), \.httpValues,
        "How the HTTP API writes record values: base64, or text for the value as it is.")
    case .httpAllowedOrigins:
      Setting(
        .origins, \.httpAllowedOrigins,
        "Web pages that may use the HTTP API, such as https://app.example.com; * lets all write, but not read. "
          + "Ports without TLS also answer to their host names.")
    case .proxyProtocolFrom:
      Setting(
        .networks, \.balancers,
        "Load balancers that may name their clients with the PROXY protocol, such as 10.0.0.9 or 10.0.1.0/24.")
    case .noForwarding:
      Setting(
        .toggle, \.isForwardingOff,
        "Refuse HTTP and gRPC calls that need the leader, with 421 or NOT_LEADER, instead of passing them on to it.")
    case .opsPort: Setting(.port, \.opsPort, "Port of /livez /readyz /startupz /metrics.")
    case .advertiseRPCAddress:
      Setting(
        .advertised, \.advertiseRPCAddress, default: "where it listens",
        "Where members and clients reach the gRPC API; GetServers returns it.")
    case .clientAddressesFile:
      Setting(
        .path, \.clientAddressesFile,
        """
        Where clients on other networks reach the members: YAML with "internal", a list of hosts (".x.svc" is any host \
        below), and "members", NAME: HOST:PORT. Clients that called an internal host get the members' own addresses, \
        all others those in this file.
        """)
    case .bootstrap:
      Setting(
        .toggle, \.bootstrap,
        """
        Start a new cluster, unless this node has one or finds one. It first waits until all servers in \
        --start-join-addrs say that they have none, so name the others there.
        """)
    case .startJoinAddresses:
      Setting(
        .addresses, \.startJoinAddresses,
        """
        Gossip or RPC addresses of nodes in the cluster to join; may be given more than once.
        """)
    case .electionTimeout:
      Setting(
        .duration, \.electionTimeout,
        "A node that hears from no leader for 1 to 1.5 times this long requests an election.")
    case .maximumStaleness:
      Setting(
        .duration, \.maximumStaleness,
        "A node that has not caught up with a leader for this long serves no reads. 0 means no limit.")
    case .heartbeatInterval:
      Setting(.duration, \.heartbeatInterval, "How often the leader sends heartbeats.")
    case .membership:
      Setting(
        .choice("mode"), \.membership,
        "auto: a node joins the cluster that it finds; managed: only 'logctl cluster' adds nodes.")
    case .gossipKeyringFile:
      Setting(
        .path, \.gossipKeyringFile,
        "Encrypt gossip with the keys in this file, a JSON list of Base64 strings, as in Serf.")
    case .advertiseGossipAddress:
      Setting(
        .advertised, \.advertiseGossipAddress, default: "where it listens",
        "Where other nodes reach this node's gossip.")
    case .serverCertificateFile:
      Setting(
        .path, \.serverCertificateFile,
        "The certificate presented to clients, PEM. Clients must then present one too; see 'logctl certs'.")
    case .serverKeyFile: Setting(.path, \.serverKeyFile, "The key for that certificate, PEM.")
    case .serverCAFile: Setting(.path, \.serverCAFile, "The CAs whose clients are accepted, PEM.")
    case .peerCertificateFile:
      Setting(.path, \.peerCertificateFile, "The certificate presented to other nodes, PEM; a node certificate.")
    case .peerKeyFile: Setting(.path, \.peerKeyFile, "The key for that certificate, PEM.")
    case .peerCAFile: Setting(.path, \.peerCAFile, "The CAs whose nodes are accepted, PEM.")
    case .aclModelFile:
      Setting(
        .path, \.accessModelFile,
        "How the access rules are evaluated: casbin's model.conf. With TLS but no rules, clients are denied everything."
      )
    case .aclPolicyFile: Setting(.path, \.accessPolicyFile, "The access rules: casbin's policy.csv.")
    case .aclSubject:
      Setting(
        .choice("name"), \.accessSubject,
        "What identifies a client in the rules: cn, its certificate's common name, or uri.")
    case .allowPlaintextOnNetwork:
      Setting(
        .toggle, \.allowPlaintextOnNetwork,
        "Listen beyond loopback without TLS. Anyone who can reach the ports can read and write the log.")
    // Positions in an index entry are 32 bits wide.
    case .maximumStoreBytes:
      Setting(.size(4096...(4 << 30) - 1), \.maximumStoreBytes, "A segment's store is closed at this size.")
    case .maximumIndexBytes:
      Setting(.size(64...(1 << 30)), \.maximumIndexBytes, "A segment's index is closed at this size.")
    case .preallocationBytes:
      Setting(.size(1...(4 << 30) - 1), \.preallocationBytes, "Disk blocks are reserved in steps of this size.")
    case .maximumRecordBytes:
      Setting(.size(1...(64 << 20)), \.maximumRecordBytes, "The largest record: key, value and headers, uncompressed.")
    case .maximumBatchBytes:
      Setting(
        .size(1...(64 << 20)), \.maximumBatchBytes, "The largest batch a producer may send, compressed or not.")
    case .tailCacheBytes:
      Setting(
        .size(0...Log.Configuration.largestTailCacheBytes), \.tailCacheBytes,
        "How much of the newest data is kept in memory.")
    case .reader:
      Setting(
        .toggle, \.isReader,
        "Join as a reading member: a learner that serves consumers, and is not promoted to a voter.")
    case .noDirectIO:
      Setting(
        .toggle, \.usesPageCacheOnly,
        "Always write through the page cache. By default a busy follower without readers bypasses it.")
    // 1 PiB is there to catch a wrong unit.
    case .retentionBytes:
      Setting(
        .size(0...(1 << 50)), \.retentionBytes,
        "The size that topics without retention of their own share, except compacted ones; 0 keeps everything.")
    case .retentionAge:
      Setting(
        .duration, \.retentionAge,
        "How long topics without an age of their own keep records, except compacted ones; 0s keeps everything.")
    case .retentionInterval:
      Setting(.duration, \.retentionInterval, "How often to check for expired segments.")
    case .offsetsRetention:
      Setting(
        .duration(atLeast: .seconds(1)), \.offsetsRetention,
        "How long an unused group keeps its offsets, as Kafka's offsets.retention.minutes. Downtime does not count.")
    case .shutdownTimeout:
      Setting(.duration, \.shutdownTimeout, "How long in-flight calls may take to finish on shutdown.")
    case .logLevel: Setting(.level, \.logLevel, "trace, debug, info, notice, warning, error or critical.")
    case .logFormat:
      Setting(.choice("format"), \.logFormat, "text, json, or auto: text on a terminal, otherwise json.")
    case .tracesFile:
      Setting(
        .path, \.tracesFile,
        """
        Append traces to this file as lines of OTLP JSON, for debugging; up to 256 MiB. To send them to a collector, set \
        OpenTelemetry's variables, such as OTEL_EXPORTER_OTLP_ENDPOINT.
        """)
    case .kafkaPort:
      Setting(
        .port, \.kafka.port, default: "\(KafkaSettings.usualPort) on loopback, otherwise none",
        "Port for Kafka's clients; 0 picks any free one.")
    case .kafkaAdvertise:
      Setting(
        .advertised, \.kafka.advertised, default: "the host of the gRPC API", "Where Kafka's clients reach this node.")
    case .kafkaListener:
      Setting(
        .listeners, \.kafka.listeners,
        """
        A port for Kafka's clients with its own security; may be given more than once. Fields: name, port, tls (true or \
        false), login (certificate, password, token or none, joined by +), cert-file, key-file, and one of advertise, \
        one-address and addresses-file. See docs/operating/listeners.md.
        """)
    case .registryPort:
      Setting(.port, \.registryPort, "Port of the schema registry, usually 8081. It needs cluster version 5.")
    case .kafkaExternalPort:
      Setting(.port, \.kafka.externalPort, "A second port for Kafka's clients, for those on other networks.")
    case .kafkaAddressesFile:
      Setting(
        .path, \.kafka.addressesFile,
        "Where clients of that port reach the members: YAML with \"members\", NAME: HOST:PORT. All may share one address."
      )
    case .kafkaExternalCertificateFile:
      Setting(
        .path, \.kafka.externalCertificateFile,
        "A certificate for that port, such as one from a public authority; PEM, the leaf first.")
    case .kafkaExternalKeyFile: Setting(.path, \.kafka.externalKeyFile, "The key of that certificate; PEM.")
    case .kafkaRack:
      Setting(.rack, \.kafka.rack, "Where the node is, such as its zone. Consumers with that client.rack read from it.")
    case .kafkaRacksFile:
      Setting(.path, \.kafka.racksFile, "The racks of members without --kafka-rack: YAML with a line NAME: RACK each.")
    case .kafkaFollowerReads:
      Setting(
        .toggle, \.kafka.followerReads, default: "when the leader is busy",
        "Send consumers without a client.rack to followers always (true), which all must support (KIP-392), or never (false)."
      )
    case .maximumInflightBytes:
      Setting(
        .size(Raft.Settings().maximumMessageBytes...Raft.Settings().maximumUncommittedBytes), \.maximumInflightBytes,
        "What a leader sends to a follower before that has synced it. Give all nodes the same value.")
    case .kafkaAutoCreate:
      Setting(
        .count(1...TopicTable.maximumPartitionsOfTopic), \.kafka.partitionsOfNewTopics,
        "Create a topic with this many partitions when a Kafka client first names it.")
    case .kafkaUsersFile:
      Setting(
        .path, \.kafka.usersFile, "Who may log in by SASL: YAML with \"users\", NAME: PASSWORD. It needs the TLS files."
      )
    case .limitsFile:
      Setting(
        .path, \.limitsFile, "Limits on rates, partitions and bytes, by user and topic; see docs/operating/quotas.md.")
    case .mergeRate:
      Setting(
        .size((64 << 10)...(1 << 40)), \.files.rate, default: "128MiB, or four times what producers write",
        "Bytes per second that the node reads to merge or fetch files.")
    case .scrubInterval:
      Setting(
        .duration(atLeast: .seconds(1)), \.files.scrubInterval,
        "How often the node reads all its segments and merged files to find damage.")
    case .scrubRate:
      Setting(.size((64 << 10)...(1 << 40)), \.files.scrubRate, "Bytes per second that the node reads to find damage.")
    case .archiveURL:
      Setting(
        .archive, \.files.archiveURL,
        "Back up the log continuously to s3://BUCKET/FOLDER. The AWS_ variables give the service and credentials.")
    case .archiveInterval:
      Setting(.duration(atLeast: .seconds(1)), \.files.archiveInterval, "How often new records are uploaded.")
    case .archiveRetention:
      Setting(.duration(atLeast: .seconds(60)), \.files.archiveRetention, "How far back a restore can go.")
    case .localBytes:
      Setting(
        .size(0...(1 << 50)), \.files.localBytes,
        "Beyond this, the oldest records leave the disk and are read from the archive; 0 keeps all on the disk.")
    case .ioThreads:
      Setting(
        .count(0...64), \.ioThreads, default: "the cores less two, at most 4",
        "Extra threads for sockets and TLS: of gRPC and Kafka clients, and of a leader's entries. They help where cores are idle."
      )
    case .initialClusterVersion:
      Setting(
        .clusterVersion, \.initialClusterVersion,
        "The version of a cluster that this node starts. Servers of the previous release can join only one that they support."
      )
    case .development:
      Setting(
        .toggle, \.isDevelopment,
        """
        A single node to try things on: implies --bootstrap and --kafka-auto-create 1, and also creates a topic when a \
        gRPC or HTTP client first produces to it. Records are kept as on any node.
        """)
    case .eraseWithin:
      Setting(
        .duration, \.files.eraseWithin, default: "7d, plus archive-retention if there is an archive",
        "How soon deleted, expired and superseded records must leave all disks and the archive; 0s sets no deadline.")
    case .tokenIssuer:
      Setting(
        .text, \.tokens.issuer,
        "Accept bearer tokens (JWT) whose \"iss\" is exactly this, in place of certificates; see docs/operating/security.md."
      )
    case .tokenAudience: Setting(.text, \.tokens.audience, "What the \"aud\" of a token must be or contain.")
    case .tokenKeys: Setting(.keySet, \.tokens.keys, "The issuer's public keys, as a JWKS: a file or an https URL.")
    case .tokenKeysCAFile:
      Setting(
        .path, \.tokens.keysCAFile, default: "the system's",
        "The authorities that may sign that URL's certificate; PEM.")
    case .tokenKeysRefresh:
      Setting(
        .duration(atLeast: .seconds(5)), \.tokens.keysRefresh, default: "5m for a URL, 10s for a file",
        "How often the keys are read. They are also read when a token names an unknown one.")
    case .tokenSubjectClaim:
      Setting(.text, \.tokens.subjectClaim, "The claim of a token that names its user in the access rules.")
    case .tokenClockSkew:
      Setting(
        .duration, \.tokens.clockSkew,
        "How long a token is accepted before its \"nbf\" and after its \"exp\"; at most 5m.")
    case .maximumMetricSeries:
      Setting(
        .count(0...2_000_000), \.maximumMetricSeries,
        "The most series of topics and consumer groups in /metrics. 0 shows none, and so none of their names.")
    }
  }
}
