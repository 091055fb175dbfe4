import ArgumentParser
import Basics
import FoundationEssentials
import KubernetesClient
import Telemetry

struct PluginReportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "report", abstract: "Writes one archive about a log, for a bug report.",
    discussion: """
      It has the log's resources, pods, claims, Services, events and nodes, the servers' metrics, and the last lines \
      that the servers and the operator have logged. Secrets, ConfigMaps and records are not read. Values of \
      environment variables, commands and others' annotations are left out. Names and addresses remain. Whatever \
      cannot be read is listed in missing.txt.

      Example:
        kubectl proglog report orders -n shop -o orders.tar.gz
      """)

  @Argument(help: PluginOptions.logHelp) var log: ObjectName?
  @Option(
    name: .shortAndLong, help: ArgumentHelp("The new file. Default: NAME-report.tar.gz.", valueName: "path"),
    completion: .file())
  var output: String?
  @OptionGroup var options: PluginOptions

  func run() async throws {
    try await self.options.withLog(self.log?.name) { published, client in
      let path = self.output ?? "\(published.log.name)-report.tar.gz"
      guard !SmallFile.exists(path) else { throw CommandFailure("\(path) exists: name another file with --output") }
      let folder = SmallFile.directory(of: path)
      guard SmallFile.exists(folder) else { throw CommandFailure("--output: there is no directory \(folder)") }
      var report = BugReport(published, client)
      await report.collect()
      try SmallFile.replace(path, with: report.archive.compressed())
      try Terminal.say(
        "wrote \(path)" + (report.missing.isEmpty ? "" : "; its missing.txt lists what could not be read"))
    }
  }
}

/// Collects the files of a report. A cluster that needs one is partly broken, so no failure ends it.
private struct BugReport {
  /// These bound each log, and so the report to about 100 MiB before compression.
  private static let logLimits = [(name: "tailLines", value: "5000"), (name: "limitBytes", value: "\(4 << 20)")]
  private static let children: [ResourceType] = [
    .statefulSet, .persistentVolumeClaim, .service, .disruptionBudget, .networkPolicy,
  ]

  private let published: PublishedLog
  private let client: RESTClient
  private(set) var archive = TarArchive(folder: "proglog-report", time: Int(Date.now.timeIntervalSince1970))
  private(set) var missing: [String] = []

  init(_ published: PublishedLog, _ client: RESTClient) {
    self.published = published
    self.client = client
  }

  mutating func collect() async {
    let published = self.published
    let log = published.log
    await self.add("status.txt") {
      await LogStatusView.read(published, $0).text + "\nkubectl-proglog \(BuildVersion.description)\n"
    }
    await self.add("proglog.json") { _ in try Redaction.text(of: [log]) }
    let selector = "app.kubernetes.io/name=proglog,app.kubernetes.io/instance=\(log.name)"
    let pods = await self.addList(.pod, in: log.namespace, selector)
    var names = Set([log.name] + pods.map(\.name))
    for type in Self.children { names.formUnion(await self.addList(type, in: log.namespace, selector).map(\.name)) }
    await self.addList(.event, in: log.namespace) {
      names.contains($0.content[path: "involvedObject", "name"]?.string ?? "")
    }
    for type in [ResourceType.progLogTopic, .progLogUser, .progLogQueue, .progLogMirror] {
      await self.addList(type, in: nil) { resource in
        let named = resource.spec["log"]
        return named?["name"]?.string == log.name
          && (named?["namespace"]?.string ?? resource.namespace) == log.namespace
      }
    }
    await self.addNodes()
    for pod in pods {
      await self.addLogs(of: pod, folder: "servers")
      await self.add("servers/\(pod.name).metrics") { try await published.metrics(of: pod.name, $0) }
    }
    let home = log.status["operator"]?.string?.split(separator: "/").first.map(String.init)
    for pod in await self.addList(.pod, in: home, "app.kubernetes.io/name=proglog-operator", folder: "operator/") {
      await self.addLogs(of: pod, folder: "operator")
    }
    if !self.missing.isEmpty { self.archive.add("missing.txt", self.missing.joined()) }
  }

  private mutating func addNodes() async {
    let names = Set(self.published.members.compactMap { $0["node"]?.string }).sorted()
    await self.add("nodes.json") { client in
      var nodes: [KubernetesObject] = []
      for name in names {
        if let node = try await client.get(.node, ObjectKey(namespace: "", name: name)) { nodes.append(node) }
      }
      return try Redaction.text(of: nodes)
    }
  }

  /// Only our own container is read, because a sidecar may print anything.
  private mutating func addLogs(of pod: KubernetesObject, folder: String) async {
    Terminal.complain("reading the log of \(pod.name)")
    let containers = pod.status["containerStatuses"]?.array ?? []
    guard let own = containers.first(where: Redaction.isOwnContainer), let name = own["name"]?.string else {
      return self.missing.append("\(folder)/\(pod.name).log: the pod has not started\n")
    }
    for isPrevious in own[path: "lastState", "terminated"] == nil ? [false] : [false, true] {
      let query = Self.logLimits + [("container", name), ("previous", "\(isPrevious)")]
      await self.add("\(folder)/\(pod.name)\(isPrevious ? ".previous" : "").log") {
        try await $0.text(ofPod: pod.key, "log", query: query)
      }
    }
  }

  @discardableResult
  private mutating func addList(
    _ type: ResourceType, in namespace: String?, _ selector: String? = nil, folder: String = "",
    where isRelated: (KubernetesObject) -> Bool = { _ in true }
  ) async -> [KubernetesObject] {
    var objects: [KubernetesObject] = []
    await self.add("\(folder)\(type.plural).json") { client in
      objects = try await client.list(type, namespace: namespace, labelSelector: selector).items.filter(isRelated)
      return try Redaction.text(of: objects)
    }
    return objects
  }

  private mutating func add(_ name: String, _ read: (RESTClient) async throws -> String) async {
    do { self.archive.add(name, Redaction.withoutLogins(try await read(self.client))) } catch {
      let atPod = name.hasSuffix(".json") ? nil : (error as? KubernetesError)?.descriptionAtPod
      self.missing.append("\(name): \(atPod ?? "\(error)")\n")
    }
  }
}
