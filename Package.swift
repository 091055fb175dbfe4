// swift-tools-version: 6.2
import PackageDescription

/// `hack/fuzz` sets this. The harnesses of Fuzzing/ are then executables around libFuzzer; else they are a test target,
/// which runs the committed corpus: a source file can be in one target only.
let buildsFuzzers = Context.environment["PROGLOG_FUZZERS"] != nil
/// `make simulate WHAT=operator` sets this: the traces of the operator's tests are then a program, built for release.
let buildsTraces = Context.environment["PROGLOG_TRACES"] != nil
/// `hack/build` sets this. It turns off the run-time checks of exclusive access in the dependencies; our own code keeps them.
let buildsRelease = Context.environment["PROGLOG_RELEASE"] != nil
/// `hack/quick` and `hack/build` set this to `all`, or to names of targets with commas between them. Only those and their
/// dependencies are declared then: SwiftPM links all test targets into one program, and wants the folder of every target.
let chosenTargets = Context.environment["PROGLOG_ONLY"].map { $0.split(separator: ",").map(String.init) }

/// Only our scripts make warnings errors. Xcode suppresses the warnings of a dependency, and refuses both options.
let warningSettings: [SwiftSetting] =
  chosenTargets != nil || buildsFuzzers || buildsTraces ? [.treatAllWarnings(as: .error)] : []

/// One set of rules for every target of ours: Swift 6 mode, the upcoming features, and no warnings.
let swiftSettings: [SwiftSetting] =
  [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    // Lets debug builds plant faults for the tests to find.
    .define("PLANTED_BUGS", .when(configuration: .debug)),
  ] + warningSettings + (buildsFuzzers ? [.unsafeFlags(["-sanitize=fuzzer,address"])] : [])
  + (buildsRelease ? [.unsafeFlags(["-Xfrontend", "-enforce-exclusivity=checked"])] : [])

/// `hack/quick` optimises the small targets in which tests spend more time than that takes. Assertions and their messages stay.
let hotSettings: [SwiftSetting] =
  swiftSettings
  // Through the frontend, to come after the script's -Onone.
  + (chosenTargets != nil && !buildsRelease ? [.unsafeFlags(["-Xfrontend", "-O", "-assert-config", "Debug"])] : [])

/// The executables, each a few lines in Sources/Programs around libraries. Our scripts build `proglog`, which is all three in one file.
let programs: [(product: String, target: String, libraries: [Target.Dependency])] = [
  ("logd", "LogdMain", ["Logd"]),
  ("logctl", "LogctlMain", ["Logctl"]),
  ("proglog-operator", "OperatorMain", ["Logd", "Operator"]),
  ("proglog", "CombinedMain", ["Logd", "Logctl", "Operator", "Telemetry", "CBuildCommit"]),
]

let programTargets: [Target] = programs.map {
  .executableTarget(
    name: $0.target, dependencies: $0.libraries + ["CEmptyICUData", "CNumericHosts", "CProcessStart"],
    path: "Sources/Programs/\($0.target)")
}

/// Generated code follows its generator's taste, not ours.
let generatedSettings: [SwiftSetting] = [.swiftLanguageMode(.v6)]

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioHTTP2 = Target.Dependency.product(name: "NIOHTTP2", package: "swift-nio-http2")
let nioHPACK = Target.Dependency.product(name: "NIOHPACK", package: "swift-nio-http2")
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let swiftProtobuf = Target.Dependency.product(name: "SwiftProtobuf", package: "swift-protobuf")
let x509 = Target.Dependency.product(name: "X509", package: "swift-certificates")
let asn1 = Target.Dependency.product(name: "SwiftASN1", package: "swift-asn1")
let crypto = Target.Dependency.product(name: "Crypto", package: "swift-crypto")
let cryptoExtras = Target.Dependency.product(name: "CryptoExtras", package: "swift-crypto")
let grpcCore = Target.Dependency.product(name: "GRPCCore", package: "grpc-swift-2")
let grpcProtobuf = Target.Dependency.product(name: "GRPCProtobuf", package: "grpc-swift-protobuf")
let grpcTransport = Target.Dependency.product(name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport")
let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let metricsTestKit = Target.Dependency.product(name: "MetricsTestKit", package: "swift-metrics")
let metrics = Target.Dependency.product(name: "CoreMetrics", package: "swift-metrics")
let tracing = Target.Dependency.product(name: "Tracing", package: "swift-distributed-tracing")
let inMemoryTracing = Target.Dependency.product(name: "InMemoryTracing", package: "swift-distributed-tracing")
let serviceLifecycle = Target.Dependency.product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let collections = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let algorithms = Target.Dependency.product(name: "Algorithms", package: "swift-algorithms")
let unixSignals = Target.Dependency.product(name: "UnixSignals", package: "swift-service-lifecycle")
let hummingbird = Target.Dependency.product(name: "Hummingbird", package: "hummingbird")
let asyncHTTPClient = Target.Dependency.product(name: "AsyncHTTPClient", package: "async-http-client")
let yams = Target.Dependency.product(name: "Yams", package: "Yams")
let jwtKit = Target.Dependency.product(name: "JWTKit", package: "jwt-kit")

/// The layers of `logd`, which are tested and fuzzed together.
let serverTargets: [Target.Dependency] = [
  "ConfigFiles", "ReplicaInterface", "Replication", "Broker", "Transport", "Peers", "KafkaServer", "GRPCServices",
  "HTTPAPI", "BearerTokens", "Forwarding", "Logd",
]

/// The modules that the harnesses of each folder of Fuzzing/ decode with.
let fuzzers: [(folder: String, dependencies: [Target.Dependency])] = [
  ("CommitLog", ["CommitLog", "Compression", "LogFormat", "RecordCompression", "ReplicatedState", nioCore]),
  ("Archive", ["Archive", "LogFormat", "ReplicatedState", "S3", nioCore]),
  ("KafkaProtocol", ["KafkaProtocol", nioCore]),
  ("RPCServer", ["Compression", "RPCServer", nioCore, nioEmbedded, nioHTTP2, nioHPACK, logging]),
  (
    "Logd",
    [
      "Authorization", "Basics", "GroupProtocols", "KafkaProtocol", "LogFormat", "ProgLogAPI", "Raft",
      "ReplicatedState", "Telemetry", nioCore, nioEmbedded, swiftProtobuf,
    ] + serverTargets
  ),
  ("KubernetesClient", ["Basics", "KubernetesClient", nioCore]),
  ("Clients", ["Basics", "KafkaClient", "ProgLogClient", "Logctl", "ProgLogAPI", grpcCore, swiftProtobuf]),
  ("Operator", ["Operator", "KubernetesClient", nioCore]),
  ("Gossip", ["Compression", "Gossip"]),
  ("Schemas", ["Schemas", swiftProtobuf]),
  ("Certificates", ["Certificates", asn1, x509]),
  ("Authorization", ["Authorization"]),
]

let fuzzTargets: [Target] =
  [.target(name: "FuzzSupport", path: "Fuzzing/Support")]
  + (buildsFuzzers
    ? [
      .target(name: "FuzzDriver", dependencies: ["FuzzSupport"], path: "Fuzzing/Driver")
    ]
      + fuzzers.map { folder, dependencies in
        .executableTarget(
          name: "Fuzz\(folder)", dependencies: ["FuzzDriver", "FuzzSupport"] + dependencies, path: "Fuzzing/\(folder)")
      }
    : [
      .testTarget(
        name: "FuzzCorpusTests",
        dependencies: [
          "Archive", "Authorization", "Basics", "Certificates", "CommitLog", "Compression", "FuzzSupport", "Gossip",
          "GroupProtocols", "KafkaClient", "KafkaProtocol", "KubernetesClient", "LogFormat", "Logctl", "Operator",
          "ProgLogAPI", "ProgLogClient", "RPCServer", "Raft", "RecordCompression", "ReplicatedState", "S3", "Schemas",
          "Telemetry", asn1, x509, nioCore, nioEmbedded, nioHTTP2, nioHPACK, logging, swiftProtobuf, grpcCore,
        ] + serverTargets, path: "Fuzzing",
        exclude: ["Corpus", "Driver", "Support"] + fuzzers.map { "\($0.folder)/Fuzzer.swift" })
    ])

let traceTargets: [Target] =
  buildsTraces
  ? [
    .executableTarget(
      name: "OperatorTraces",
      dependencies: [
        "GroupProtocols", "LogFormat", "Operator", "KubernetesClient", "ProgLogClient", "TestSupport", argumentParser,
      ],
      path: "Tests/OperatorTests/Traces", exclude: ["TraceTests.swift"],
      swiftSettings: swiftSettings + [.define("TRACE_PROGRAM")])
  ] : []

/// A package of others, and the version of it that is tested.
struct Library {
  let repository: String
  let version: Version
  /// Any one of its products.
  let product: String
  let traits: Set<Package.Dependency.Trait>

  init(_ repository: String, _ version: Version, product: String, traits: Set<Package.Dependency.Trait> = [.defaults]) {
    (self.repository, self.version, self.product, self.traits) = (repository, version, product, traits)
  }

  var url: String { "https://github.com/\(repository)" }

  /// Names the package without building it. SwiftPM warns of a package that no target names.
  var mention: Target.Dependency {
    .product(name: product, package: String(repository.split(separator: "/")[1]), condition: .when(platforms: [.wasi]))
  }
}

let libraries: [Library] = [
  // A double-ended queue that does not move its elements, and a heap.
  Library("apple/swift-collections", "1.6.0", product: "DequeModule"),
  // Removes repeated names from requests. The HTTP client needs it anyway.
  Library("apple/swift-algorithms", "1.2.1", product: "Algorithms"),
  // Event loops and byte buffers: everything that touches a socket.
  Library("apple/swift-nio", "2.101.2", product: "NIOCore"),
  // HTTP/2 framing, flow control and HPACK under the gRPC server.
  Library("apple/swift-nio-http2", "1.46.0", product: "NIOHTTP2"),
  // TLS.
  Library("apple/swift-nio-ssl", "2.37.6", product: "NIOSSL"),
  // X.509: certificates are made, read and verified with it.
  Library("apple/swift-certificates", "1.21.1", product: "X509"),
  Library("apple/swift-asn1", "1.7.4", product: "SwiftASN1"),
  // Keys of certificates, the encryption of gossip, and SCRAM.
  Library("apple/swift-crypto", "4.5.2", product: "Crypto"),
  // Messages of the public APIs. No traits: its optional helpers pull in the whole of Foundation.
  Library("apple/swift-protobuf", "1.39.0", product: "SwiftProtobuf", traits: []),
  // The client side of gRPC; the server's is RPCServer, see docs/internals/architecture.md.
  Library("grpc/grpc-swift-2", "2.4.3", product: "GRPCCore"),
  Library("grpc/grpc-swift-nio-transport", "2.9.2", product: "GRPCNIOTransportHTTP2Posix"),
  Library("grpc/grpc-swift-protobuf", "2.4.1", product: "GRPCProtobuf"),
  // Command lines with help that teaches.
  Library("apple/swift-argument-parser", "1.8.2", product: "ArgumentParser"),
  // The interfaces for logs, metrics and traces that every library here speaks.
  Library("apple/swift-log", "1.16.2", product: "Logging"),
  Library("apple/swift-metrics", "2.13.0", product: "CoreMetrics"),
  Library("apple/swift-distributed-tracing", "1.7.3", product: "Tracing"),
  // Start order, signals and graceful stop.
  Library("swift-server/swift-service-lifecycle", "2.13.0", product: "ServiceLifecycle"),
  // The HTTP/JSON API and the ops endpoints. One trait only: SwiftPM passes several in a random order, and rebuilds when that changes.
  Library("hummingbird-project/hummingbird", "2.28.1", product: "Hummingbird", traits: ["FullFoundation"]),
  // The operator's way to the Kubernetes API, and the archive's to S3.
  Library("swift-server/async-http-client", "1.37.0", product: "AsyncHTTPClient"),
  // Configuration files and kubeconfig.
  Library("jpsim/Yams", "6.2.2", product: "Yams"),
  // The signatures of bearer tokens, and the sets of keys that their issuers publish.
  Library("vapor/jwt-kit", "5.7.1", product: "JWTKit"),
]

/// Transitive dependencies. Listed only to be pinned.
let indirectLibraries: [Library] = [
  Library("apple/swift-async-algorithms", "1.1.4", product: "AsyncAlgorithms"),
  Library("apple/swift-atomics", "1.3.0", product: "Atomics"),
  Library("apple/swift-configuration", "1.4.0", product: "Configuration", traits: []),
  Library("apple/swift-http-structured-headers", "1.7.0", product: "StructuredFieldValues"),
  Library("apple/swift-http-types", "1.8.0", product: "HTTPTypes"),
  Library("apple/swift-nio-extras", "1.35.2", product: "NIOExtras"),
  Library("apple/swift-nio-transport-services", "1.28.0", product: "NIOTransportServices"),
  Library("apple/swift-numerics", "1.1.1", product: "RealModule"),
  Library("apple/swift-service-context", "1.5.1", product: "ServiceContextModule"),
  Library("apple/swift-system", "1.8.1", product: "SystemPackage"),
]

/// Puts targets into a folder of Sources. A target depends only on those that are declared before it (`hack/check-structure`).
func layer(_ folder: String, _ targets: Target...) -> [Target] {
  for target in targets { target.path = "Sources/\(folder)/\(target.name)" }
  return targets
}

/// Utilities, and the C code. Nothing here knows what a record is.
let supportLayer = layer(
  "Support",
  .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
  // The codecs of Kafka's clients, by their own libraries.
  .systemLibrary(name: "CRecordCodecs", providers: [.apt(["libsnappy-dev", "liblz4-dev", "libzstd-dev"])]),
  .target(name: "CCommitLog"),
  // Subscriptions by pattern are in RE2's syntax, and Swift's own Regex backtracks.
  .target(name: "CRE2", linkerSettings: [.linkedLibrary("re2")]),
  .systemLibrary(name: "CMalloc"),
  .target(name: "CEmptyICUData"),
  .target(name: "CNumericHosts"),
  .target(name: "CProcessStart"),
  .target(name: "CBuildCommit"),
  // Utilities that several targets need and no library has: files, addresses, random numbers.
  .target(name: "Basics", dependencies: [nioCore, nioPosix, heap], swiftSettings: hotSettings),
  .target(name: "Subprocesses"),
  .target(name: "PlantedFaults"),
  // Files of settings that may change while a node runs.
  .target(name: "ConfigFiles", dependencies: ["Basics", yams]),
  .target(name: "Compression", dependencies: ["CZlib", nioCore]),
  .target(name: "RecordCompression", dependencies: ["CRecordCodecs", nioCore]),
  .target(name: "Telemetry", dependencies: ["Basics", logging, metrics, tracing], swiftSettings: hotSettings),
  // The way of spans to a collector or a file.
  .target(
    name: "TraceExport",
    dependencies: [
      "Basics", "Compression", "Telemetry", tracing, logging, metrics, grpcCore, grpcTransport, asyncHTTPClient,
      nioCore, nioHTTP1, nioSSL, serviceLifecycle,
    ]),
  .target(name: "HTTPServing", dependencies: [nioCore, logging, hummingbird]))

/// Bytes on disk and on the wire.
let formatsLayer = layer(
  "Formats",
  .target(
    name: "LogFormat", dependencies: ["CCommitLog", "Compression", "RecordCompression", nioCore],
    swiftSettings: hotSettings),
  .target(name: "KafkaProtocol", dependencies: [nioCore]),
  .target(
    name: "ProgLogAPI", dependencies: [swiftProtobuf, grpcCore, grpcProtobuf], swiftSettings: generatedSettings),
  .target(
    name: "Schemas",
    dependencies: [
      "Basics", "CRE2", "Telemetry", asyncHTTPClient, nioCore, nioPosix, nioHTTP1, nioSSL, swiftProtobuf,
    ]))

/// Who a caller is, and what it may do.
let securityLayer = layer(
  "Security",
  .target(
    name: "Certificates", dependencies: ["Basics", nioCore, nioSSL, nioTLS, crypto, cryptoExtras, x509, asn1],
    swiftSettings: hotSettings),
  .target(name: "Authorization", dependencies: ["Basics"]),
  // JSON Web Tokens of an identity provider, and its keys.
  .target(
    name: "BearerTokens",
    dependencies: [
      "Authorization", "Basics", jwtKit, crypto, nioCore, logging, metrics,
    ]))

/// Clients of ProgLog, Kafka and Kubernetes.
let clientsLayer = layer(
  "Clients",
  .target(
    name: "ProgLogClient",
    dependencies: [
      "Basics", "Certificates", "ProgLogAPI", grpcCore, grpcProtobuf, grpcTransport, swiftProtobuf, collections,
      nioCore, x509, tracing,
    ]),
  // Reads from a Kafka cluster, for mirrors.
  .target(
    name: "KafkaClient",
    dependencies: [
      "Basics", "Certificates", "KafkaProtocol", nioCore, nioPosix, nioSSL, crypto, cryptoExtras, asn1, x509,
    ]),
  .target(
    name: "KubernetesClient",
    dependencies: [
      "Basics", "ConfigFiles", "Subprocesses", asyncHTTPClient, nioCore, nioPosix, nioHTTP1, nioSSL, yams, logging,
      metrics, tracing,
    ], swiftSettings: hotSettings))

/// State machines without clock, I/O or async.
let coresLayer = layer(
  "Cores",
  .target(
    name: "Raft", dependencies: ["Basics", "LogFormat", nioCore, collections],
    swiftSettings: hotSettings),
  .target(
    name: "ReplicatedState", dependencies: ["Basics", "LogFormat", nioCore]),
  .target(
    name: "GroupProtocols",
    dependencies: ["Basics", "KafkaProtocol", "LogFormat", "PlantedFaults", "ReplicatedState", nioCore, heap]),
  // The decisions of the schema registry.
  .target(
    name: "RegistryCore",
    dependencies: ["Basics", "LogFormat", "PlantedFaults", "ReplicatedState", "Schemas", nioCore, crypto]))

/// The log on disk and in object storage.
let storageLayer = layer(
  "Storage",
  .target(
    name: "CommitLog",
    dependencies: ["CCommitLog", "LogFormat", "PlantedFaults", "ReplicatedState", nioCore, collections]),
  // Backups in object storage, and the way back from them.
  .target(
    name: "Archive",
    dependencies: [
      "Basics", "CommitLog", "LogFormat", "PlantedFaults", "Raft", "ReplicatedState", nioCore, nioPosix,
    ]),
  .target(
    name: "S3",
    dependencies: [
      "Archive", "Basics", "LogFormat", "ReplicatedState", "Subprocesses", nioCore, nioPosix, nioHTTP1, nioSSL,
      crypto,
      asyncHTTPClient,
    ]))

/// The larger parts of logctl.
let toolsLayer = layer(
  "Tools",
  // Copies topics from a Kafka cluster with their offsets; no sockets of its own.
  .target(
    name: "Mirror",
    dependencies: [
      "CommitLog", "KafkaClient", "KafkaProtocol", "LogFormat", "ReplicatedState", nioCore,
    ]),
  // The values of mirrors as gRPC's messages, for the server and for the copier.
  .target(
    name: "MirrorMessages", dependencies: ["LogFormat", "ProgLogAPI", "ReplicatedState", nioCore, swiftProtobuf]),
  // The page of `logctl console`, and the answers to its calls.
  .target(
    name: "WebConsole",
    dependencies: [
      "Archive", "Basics", "CommitLog", "HTTPServing", "LogFormat", "MirrorMessages", "ProgLogAPI", "ProgLogClient",
      "ReplicatedState", "S3", "Schemas", nioCore, logging, hummingbird,
    ],
    // Sources/Tools/WebConsole/PageFiles.swift serves them.
    resources: [
      "console.html", "console.css", "access.js", "api.js", "backups.js", "bytes.js", "changes.js", "cluster.js",
      "console.js", "deleted.js", "difference.js", "dom.js", "download.js", "format.js", "forms.js", "groups.js",
      "history.js",
      "mirrors.js", "plot.js", "produce.js", "queues.js", "record.js", "records.js", "scan.js", "schemas.js",
      "settings.js", "table.js", "topics.js", "transactions.js", "trend.js",
    ].map { .embedInCode("Web/\($0)") }))

/// One server without its sockets. The simulators run this code as it ships.
let nodeLayer = layer(
  "Node",
  // A replica's interfaces to the layers above it and to its machine.
  .target(
    name: "ReplicaInterface",
    dependencies: [
      "Basics", "CommitLog", "ConfigFiles", "LogFormat", "Raft", "ReplicatedState", "Telemetry", nioCore,
    ]),
  // The replica, and its work on files; no sockets, protobuf or settings.
  .target(
    name: "Replication",
    dependencies: [
      "Archive", "Basics", "CommitLog", "LogFormat", "PlantedFaults", "Raft", "ReplicaInterface", "ReplicatedState",
      "Telemetry", nioCore, nioPosix, collections, logging, metrics, tracing,
    ], swiftSettings: hotSettings),
  // Every rule that does not depend on the protocol.
  .target(
    name: "Broker",
    dependencies: [
      "RegistryCore",
      "Authorization", "Basics", "CRE2", "Certificates", "CommitLog", "ConfigFiles", "GroupProtocols",
      "KafkaProtocol", "LogFormat", "PlantedFaults", "Raft", "ReplicaInterface", "ReplicatedState", "Telemetry",
      nioCore, collections, logging, metrics, tracing, yams,
    ]))

/// Connections of clients and between servers.
let networkLayer = layer(
  "Network",
  // Code shared by a node's ports: TLS, and frames behind a length.
  .target(
    name: "Transport", dependencies: ["Basics", "Certificates", nioCore, nioTLS, logging, metrics]),
  .target(
    name: "RPCServer",
    dependencies: [
      "Basics", "ProgLogAPI", "Compression", nioCore, nioPosix, nioHTTP1, nioHTTP2, nioHPACK, nioSSL, swiftProtobuf,
      logging, tracing,
    ]),
  // Connections between nodes.
  .target(
    name: "Peers",
    dependencies: [
      "Basics", "Certificates", "CommitLog", "LogFormat", "Raft", "ReplicaInterface", "ReplicatedState", "Transport",
      nioCore, nioPosix, logging, metrics,
    ]),
  // Passes calls and connections from any member on to the leader; no sockets of its own.
  .target(
    name: "Forwarding",
    dependencies: [
      "Authorization", "Basics", "Broker", "LogFormat", "PlantedFaults", "Raft", "ReplicaInterface", "Transport",
      nioCore, logging, metrics,
    ]),
  .target(
    name: "Gossip",
    dependencies: ["Basics", "Compression", nioCore, nioPosix, crypto, collections, logging, metrics]))

/// Each protocol decodes a request, calls the broker, and encodes the response.
let protocolsLayer = layer(
  "Protocols",
  // The three servers of protocols. They decode, call the broker and encode.
  .target(
    name: "KafkaServer",
    dependencies: [
      "Authorization", "Basics", "BearerTokens", "Broker", "Certificates", "CommitLog", "ConfigFiles", "Forwarding",
      "GroupProtocols", "KafkaProtocol", "LogFormat", "PlantedFaults", "Raft", "RecordCompression",
      "ReplicaInterface", "ReplicatedState", "Telemetry", "Transport", nioCore, nioPosix, crypto, algorithms,
      collections, logging, metrics, tracing, serviceLifecycle, yams,
    ]),
  .target(
    name: "GRPCServices",
    dependencies: [
      "RegistryCore",
      "Archive", "Authorization", "Basics", "BearerTokens", "Broker", "CommitLog", "ConfigFiles", "Forwarding",
      "GroupProtocols", "LogFormat", "MirrorMessages", "ProgLogAPI", "ProgLogClient", "RPCServer", "Raft",
      "ReplicaInterface", "ReplicatedState", "Telemetry", "Transport", nioCore, swiftProtobuf, logging, metrics,
      tracing,
    ]),
  .target(
    name: "HTTPAPI",
    dependencies: [
      "RegistryCore",
      "Authorization", "Basics", "BearerTokens", "Broker", "Certificates", "CommitLog", "Compression", "Forwarding",
      "GroupProtocols", "HTTPServing", "LogFormat", "ReplicaInterface", "ReplicatedState", "Telemetry", "Transport",
      nioCore, logging, tracing, serviceLifecycle, hummingbird,
    ], resources: [.embedInCode("openapi.yaml")]))

/// The three programs, as libraries that tests can import.
let programLibraries: [Target] = [
  // Settings, membership and wiring.
  .target(
    name: "Logd",
    dependencies: [
      "Archive", "Authorization", "Basics", "BearerTokens", "Broker", "CMalloc", "Certificates", "CommitLog",
      "ConfigFiles", "Forwarding", "GRPCServices", "Gossip", "HTTPAPI", "HTTPServing", "KafkaServer", "LogFormat",
      "Peers",
      "ProgLogAPI", "ProgLogClient", "RPCServer", "Raft", "RegistryCore", "ReplicaInterface", "ReplicatedState",
      "Replication", "S3", "Telemetry", "TraceExport", "Transport", nioCore, nioPosix, swiftProtobuf, argumentParser,
      logging, metrics, tracing, serviceLifecycle, unixSignals, hummingbird, yams, asyncHTTPClient, nioHTTP1, nioSSL,
    ]),
  .target(
    name: "Logctl",
    dependencies: [
      "Archive", "Authorization", "Basics", "Certificates", "CommitLog", "Compression", "ConfigFiles",
      "Gossip", "GroupProtocols", "KafkaClient", "KafkaProtocol",
      "KubernetesClient", "LogFormat", "Mirror", "MirrorMessages", "ProgLogAPI", "ProgLogClient", "Raft",
      "RegistryCore", "ReplicatedState", "S3", "Schemas", "Subprocesses", "Telemetry", "TraceExport", "WebConsole",
      nioCore, argumentParser, logging, tracing, yams,
    ]),
  .target(
    name: "Operator",
    dependencies: [
      "Basics", "KubernetesClient", "ProgLogAPI", "ProgLogClient", "Certificates", "Authorization", "Telemetry",
      "TraceExport", "ConfigFiles", "HTTPServing",
      "GroupProtocols", "KafkaProtocol", crypto, x509,
      argumentParser, logging, metrics, tracing, serviceLifecycle, unixSignals, hummingbird, yams,
    ]),
]

/// The code that ships, under seeded faults in virtual time.
let simulators = layer(
  "Simulators",
  // The world in one process, drawn from a seed: a disk that fails as planned, and what runs on it.
  .target(
    name: "SimulatorCore",
    dependencies: ["CommitLog", "LogFormat", "PlantedFaults", "ReplicatedState", "TestSupport", nioCore],
    swiftSettings: hotSettings),
  .target(
    name: "LogSimulator",
    dependencies: ["CommitLog", "LogFormat", "ReplicatedState", "SimulatorCore", "TestSupport", nioCore]),
  .target(
    name: "MergeSimulator",
    dependencies: [
      "Archive", "CommitLog", "LogFormat", "PlantedFaults", "ReplicatedState", "SimulatorCore", "TestSupport",
      nioCore,
    ]),
  .target(
    name: "RaftSimulator",
    dependencies: [
      "Basics", "CommitLog", "LogFormat", "Raft", "ReplicatedState", "Replication", "SimulatorCore", nioCore,
      collections,
    ]),
  .target(
    name: "GossipSimulator", dependencies: ["Gossip", "SimulatorCore"]),
  // The code of whole nodes in that world, with Kafka's clients.
  .target(
    name: "NodeSimulation",
    dependencies: [
      "Archive", "Authorization", "Basics", "Broker", "Certificates", "CommitLog", "Forwarding", "GroupProtocols",
      "KafkaProtocol", "KafkaServer", "LogFormat", "MergeSimulator", "PlantedFaults", "Raft", "RaftSimulator",
      "RegistryCore", "ReplicaInterface", "ReplicatedState", "Replication", "Schemas", "SimulatorCore", "TestSupport",
      "Transport", nioCore,
      collections, logging,
    ]),
  .executableTarget(
    name: "Simulate",
    dependencies: [
      "Gossip", "GossipSimulator", "LogFormat", "LogSimulator", "MergeSimulator", "NodeSimulation", "PlantedFaults",
      "Raft", "RaftSimulator", "SimulatorCore", "TestSupport", argumentParser,
    ]))

let benchmarkTargets: [Target] = [
  // The program that `make bench` runs; not in a package of its own, so that it can use `package` declarations.
  .executableTarget(
    name: "Benchmarks",
    dependencies: ["CommitLog", "LogFormat", "ReplicatedState", "TestSupport", nioCore, unixSignals],
    path: "Benchmarks",
    exclude: ["Python", "CloudVolume", "Go", "KafkaLoad", "README.md"])
]

let testTargets: [Target] = [
  // Shared test helpers: processes, directories, seeds.
  .target(name: "TestSupport", path: "Tests/TestSupport"),
  .testTarget(
    name: "RaftTests", dependencies: ["Basics", "LogFormat", "Raft", "TestSupport", nioCore], exclude: ["Golden"]),
  .testTarget(
    name: "CompressionTests", dependencies: ["Compression", "CRecordCodecs", "RecordCompression", nioCore]),
  .testTarget(
    name: "CommitLogTests",
    dependencies: [
      "CCommitLog", "CommitLog", "Compression", "LogFormat", "PlantedFaults", "RecordCompression", "ReplicatedState",
      "TestSupport", nioCore,
    ]),
  .testTarget(
    name: "GossipTests",
    dependencies: [
      "Basics", "Gossip", "GossipSimulator", "TestSupport", nioCore, nioPosix, nioEmbedded, logging, crypto,
      metricsTestKit,
    ]),
  .testTarget(
    name: "CertificatesTests",
    dependencies: ["Basics", "Certificates", "TestSupport", nioCore, nioPosix, nioSSL, nioTLS, crypto, x509, asn1]),
  .testTarget(
    name: "ArchiveTests",
    dependencies: [
      "Archive", "CommitLog", "LogFormat", "ReplicatedState", "S3", "TestSupport", nioCore, nioHTTP1, nioPosix,
    ],
    exclude: ["Golden"]),
  .testTarget(
    name: "KafkaClientTests",
    dependencies: ["Basics", "KafkaClient", "KafkaProtocol", "TestSupport", nioCore, nioPosix, nioSSL, crypto]),
  .testTarget(
    name: "MirrorTests",
    dependencies: [
      "Compression", "KafkaClient", "KafkaProtocol", "LogFormat", "Mirror", "ReplicaInterface",
      "ReplicatedState", "TestSupport", nioCore,
    ]),
  .testTarget(name: "SchemasTests", dependencies: ["Schemas", "TestSupport"]),
  // All tests are linked into one program, so one target brings this for all. The scripts set their own limits.
  .target(name: "CTestDefaults", path: "Tests/CTestDefaults"),
  .testTarget(
    name: "BasicsTests", dependencies: ["Basics", "TestSupport"] + (chosenTargets == nil ? ["CTestDefaults"] : [])),
  .testTarget(
    name: "AuthorizationTests", dependencies: ["Authorization", "Basics", "TestSupport"]),
  .testTarget(
    name: "SimulationTests",
    dependencies: [
      "Archive", "CommitLog", "LogFormat", "LogSimulator", "MergeSimulator", "PlantedFaults", "Raft", "RaftSimulator",
      "ReplicatedState", "SimulatorCore", "TestSupport", nioCore,
    ]),
  .testTarget(
    name: "NodeSimulationTests",
    dependencies: [
      "Broker", "CommitLog", "KafkaProtocol", "LogFormat", "NodeSimulation", "PlantedFaults", "Raft",
      "ReplicaInterface", "ReplicatedState", "Replication", "SimulatorCore", "TestSupport", nioCore,
    ]),
  .testTarget(
    name: "DamageTests",
    dependencies: [
      "Archive", "Broker", "CommitLog", "LogFormat", "Logctl", "MergeSimulator", "NodeSimulation", "Raft",
      "ReplicaInterface", "ReplicatedState", "Replication", "SimulatorCore", "TestSupport", nioCore, argumentParser,
    ]),
  .testTarget(
    name: "RPCServerTests",
    dependencies: [
      "Compression", "ProgLogAPI", "RPCServer", "TestSupport", nioCore, nioPosix, nioEmbedded, nioHTTP1, nioHTTP2,
      nioHPACK, nioTLS, nioSSL, grpcCore, grpcTransport, swiftProtobuf, logging, tracing,
    ], exclude: ["Go", "Python"]),
  .testTarget(
    name: "TelemetryTests",
    dependencies: [
      "RPCServer", "Telemetry", "TestSupport", "TraceExport", logging, metrics, tracing, hummingbird, nioCore,
      nioPosix, swiftProtobuf,
    ]),
  .testTarget(
    name: "ProgLogClientTests",
    dependencies: [
      "ProgLogClient", "ProgLogAPI", "RPCServer", "TestSupport", nioCore, nioPosix, nioSSL, swiftProtobuf, logging,
      tracing, inMemoryTracing,
    ]),
  .testTarget(
    name: "KubernetesClientTests",
    dependencies: [
      "Basics", "KubernetesClient", asyncHTTPClient, nioCore, nioPosix, nioHTTP1, nioSSL, logging, metrics, tracing,
      inMemoryTracing,
    ]),
  .testTarget(
    name: "BearerTokensTests",
    dependencies: ["Authorization", "BearerTokens", "TestSupport", nioCore, nioPosix, crypto, cryptoExtras, logging]),
  .testTarget(
    name: "TransportTests",
    dependencies: [
      "Basics", "LogFormat", "ReplicatedState", "TestSupport", "Transport", nioCore, nioPosix, nioEmbedded, logging,
    ]),
  .testTarget(
    name: "ReplicaTests",
    dependencies: [
      "Basics", "CommitLog", "LogFormat", "Raft", "ReplicaInterface", "ReplicatedState", "Replication", "Telemetry",
      nioCore, nioPosix, logging, tracing,
    ]),
  .testTarget(
    name: "GroupProtocolsTests",
    dependencies: ["Basics", "GroupProtocols", "KafkaProtocol", "LogFormat", "ReplicatedState", nioCore]),
  .testTarget(
    name: "BrokerTests",
    dependencies: [
      "Authorization", "Broker", "CommitLog", "ConfigFiles", "GroupProtocols", "KafkaProtocol", "LogFormat", "Raft",
      "RegistryCore", "ReplicaInterface", "ReplicatedState", "Schemas", "TestSupport", nioCore,
    ]),
  .testTarget(
    name: "KafkaServerTests",
    dependencies: [
      "Authorization", "Basics", "BearerTokens", "Broker", "Certificates", "ConfigFiles", "GroupProtocols",
      "KafkaProtocol", "KafkaServer", "LogFormat", "Raft", "ReplicaInterface", "ReplicatedState", "TestSupport",
      nioCore,
    ]),
  .testTarget(
    name: "HTTPAPITests",
    dependencies: ["Broker", "HTTPAPI", "LogFormat", "ReplicaInterface", "ReplicatedState", nioCore, nioEmbedded]),
  .testTarget(
    name: "LogdTests",
    dependencies: [
      "Authorization", "Basics", "Certificates", "CommitLog", "Gossip", "GroupProtocols", "KafkaProtocol",
      "LogFormat", "Logctl", "ProgLogAPI", "ProgLogClient", "RPCServer", "Raft", "ReplicatedState", "Telemetry",
      "TestSupport", nioCore, nioPosix, nioEmbedded, swiftProtobuf, grpcCore, grpcTransport, logging, tracing,
      serviceLifecycle, crypto, cryptoExtras,
    ] + serverTargets, exclude: ["Peers/Golden"]),
  .testTarget(
    name: "WebConsoleTests", dependencies: ["ProgLogAPI", "ProgLogClient", "Schemas", "TestSupport", "WebConsole"]),
  .testTarget(
    name: "LogctlTests",
    dependencies: [
      "Authorization", "Basics", "Certificates", "CommitLog", "KubernetesClient", "LogFormat", "Logctl", "ProgLogAPI",
      "ProgLogClient", "Raft", "TestSupport", nioCore, grpcCore, argumentParser,
    ]),
  .testTarget(
    name: "OperatorTests",
    dependencies: [
      "Basics", "GroupProtocols", "Operator", "KubernetesClient", "ProgLogClient", "Certificates", "Authorization",
      "LogFormat", "Logd", "ProgLogAPI", "Telemetry", "TestSupport", hummingbird, nioCore, nioPosix, swiftProtobuf,
      x509, argumentParser, logging, metrics, tracing, serviceLifecycle, yams,
    ], exclude: ["Upgrades/Golden"] + (buildsTraces ? ["Traces"] : [])),
  // Real processes on loopback.
  .testTarget(
    name: "ClusterTests",
    dependencies: [
      "Archive", "CommitLog", "LogFormat", "Logd", "ProgLogAPI", "ProgLogClient", "S3", "TestSupport", nioCore,
    ],
    exclude: ["Go", "Golden", "KafkaPrograms", "Python"]),
  // A real API server, real pods; run by `make test-system` with a cluster.
  .testTarget(
    name: "KubernetesTests", dependencies: ["KubernetesClient", "LogFormat", "TestSupport", logging]),
]

/// The lowest layer comes first.
let allTargets: [Target] = [
  supportLayer, formatsLayer, securityLayer, clientsLayer, coresLayer, storageLayer, toolsLayer, nodeLayer,
  networkLayer, protocolsLayer, programLibraries, simulators, benchmarkTargets, testTargets, programTargets,
  fuzzTargets, traceTargets,
].flatMap(\.self)

for target in allTargets where target.type != .system && target.swiftSettings == nil {
  target.swiftSettings = swiftSettings
}

/// The named targets and all that they depend on.
func targets(neededBy names: [String], among all: [Target]) -> [Target] {
  // `proglog` stands in for the other three programs, and linking takes time.
  if names == ["all"] { return all.filter { target in !programs.dropLast().contains { $0.target == target.name } } }
  var (needed, pending) = (Set<String>(), names)
  while let name = pending.popLast() {
    guard needed.insert(name).inserted else { continue }
    guard let target = all.first(where: { $0.name == name }) else {
      fatalError("PROGLOG_ONLY: there is no target \(name)")
    }
    for case .byNameItem(let dependency, _) in target.dependencies { pending.append(dependency) }
  }
  return all.filter { needed.contains($0.name) }
}

let declaredTargets = chosenTargets.map { targets(neededBy: $0, among: allTargets) } ?? allTargets
let isDeclared = Set(declaredTargets.map(\.name)).contains

// Our own builds take exactly the tested versions: a new deprecation would fail them, and a release must be what was tested. A
// program that uses the client library may take later ones.
let pinned = chosenTargets == nil ? nil : libraries + indirectLibraries
if let pinned, let target = declaredTargets.last {
  var named: Set<String> = []
  for case .productItem(let product, _, _, _) in target.dependencies { named.insert(product) }
  target.dependencies += pinned.filter { !named.contains($0.product) }.map(\.mention)
}

// `hack/quick` puts a script before the compiler's frontend, and the linker would look for Swift's runtime beside that script.
if let frontend = Context.environment["PROGLOG_FRONTEND"] {
  let toolchain = "/" + frontend.split(separator: "/").dropLast(2).joined(separator: "/")
  for target in declaredTargets where target.type == .executable || target.type == .test {
    target.linkerSettings = (target.linkerSettings ?? []) + [.unsafeFlags(["-resource-dir", "\(toolchain)/lib/swift"])]
  }
}

let package = Package(
  name: "proglog",
  // These are for ProgLogClient, and are the oldest that have `Mutex` and gRPC. The programs build on Linux only.
  platforms: [.macOS(.v15), .iOS(.v18)],
  products: (isDeclared("ProgLogClient") ? [.library(name: "ProgLogClient", targets: ["ProgLogClient"])] : [])
    + programs.filter { isDeclared($0.target) }.map { .executable(name: $0.product, targets: [$0.target]) },
  dependencies: pinned?.map { .package(url: $0.url, exact: $0.version, traits: $0.traits) }
    ?? libraries.map { .package(url: $0.url, from: $0.version, traits: $0.traits) },
  targets: declaredTargets,
  swiftLanguageModes: [.v6],
  // BoringSSL's, because `hack/toolchain.sh` gives all C++ one precompiled header.
  cxxLanguageStandard: .cxx17
)
