import ArgumentParser

/// The command line. Nothing is read from the environment here: see `OperatorConfiguration`.
struct OperatorFlags: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "The kubeconfig for connecting to the cluster.",
      discussion: "Default: the service account in a pod, otherwise $KUBECONFIG or ~/.kube/config.", valueName: "path")
  )
  var kubeconfig: String?

  @Option(help: ArgumentHelp("The kubeconfig context to use (default: the current one).", valueName: "name"))
  var context: String?

  @Option(
    help: ArgumentHelp(
      "Watch only this namespace; repeat for several. Default: all, which needs a ClusterRole.", valueName: "name"))
  var namespace: [String] = []

  @Option(
    help: ArgumentHelp(
      "The logd image for ProgLogs without spec.image (default: \(OperatorConfiguration.defaultLogdImage)).",
      discussion: "Changing it restarts the servers of those ProgLogs.", valueName: "image"))
  var logdImage: String?

  @Option(
    help: ArgumentHelp(
      "Where /livez, /readyz and /metrics are served, without TLS (default: [::]:8081).", valueName: "host:port"))
  var opsAddr: String?

  @Option(
    help: ArgumentHelp(
      "The lowest level to log: trace, debug, info, notice, warning, error or critical (default: info).",
      valueName: "level"))
  var logLevel: String?

  @Option(
    help: ArgumentHelp(
      "The log format: text, json, or auto, which means text on a terminal (default: auto).",
      valueName: "format"))
  var logFormat: String?

  @Option(
    help: ArgumentHelp(
      "Append traces to this file as lines of OTLP JSON, for debugging; up to 256 MiB.",
      discussion: "To send them to a collector, set OpenTelemetry's variables, such as OTEL_EXPORTER_OTLP_ENDPOINT.",
      valueName: "path"))
  var tracesFile: String?

  @Flag(
    inversion: .prefixedNo,
    help: ArgumentHelp(
      "Act only while holding a Lease, so that several operators can run.",
      discussion: "Default: yes in a pod, no with a kubeconfig. Without it, run only one operator."))
  var leaderElect: Bool?

  @Option(
    help: ArgumentHelp(
      "The name of the Lease (default: \(OperatorConfiguration.defaultLeaseName)).",
      discussion: "Operators that serve different namespaces need different Leases.", valueName: "name"))
  var leaseName: String?

  @Option(
    help: ArgumentHelp(
      "The Lease's namespace. Default: the pod's; with a kubeconfig, the context's.", valueName: "name"))
  var leaseNamespace: String?

  @Flag(help: "Serve ProgLogMirrors, if their definition is installed. It needs the rights to them and to Deployments.")
  var mirrors = false

  @Flag(help: "Serve ProgLogQueues, if their definition is installed. It needs the rights to them.")
  var queues = false
}
